import { successorOf } from '@flotilla/region';
import { assert, joinAbort, keepProcessAlive, nextTurn, onceAborted, retry, untilAborted } from '@flotilla/runtime';
import type { ClientDependencies } from '@flotilla/txn-client';
import { type BytePair, CallTime, SnapshotReader, TransactionError, toTransactionError } from '@flotilla/txn-client';
import { maxTimestamp } from '@flotilla/txn-format';
import { invalid, shown } from '../call-options.ts';
import type { Home } from '../entries/collection-home.ts';
import type { StoredRange } from '../entries/collection-shape.ts';
import type { Timestamps } from '../entries/version.ts';
import type { ChangeFeed, ChangeFeeds } from './change-feed.ts';
import type { ChangeBatch, FetchedChange, LargeCommit, WatchedRanges } from './change-round.ts';
import { FlattenedPages } from './flattened-pages.ts';
import { LargeCommitReader } from './large-commit.ts';
import { ProgressTimer } from './progress-timer.ts';
import { lostStreamText } from './pushed-range.ts';

/** What the watches of one client share. */
export interface WatchDependencies extends ClientDependencies {
  readonly home: Home;
  readonly feeds: ChangeFeeds;
}

/** What a watch follows, and how. */
export interface WatchPlan extends WatchedRanges {
  /** Whether the present entries are given when the watch begins without resuming. */
  readonly initial: boolean;
  readonly hasEntriesAfterReset: boolean;
  /** How often a quiet watch is `current` again; never unless given. */
  readonly progressMs?: number;
  readonly signal: AbortSignal | undefined;
  readonly timeoutMs: number | undefined;
}

/** Turns what a watch finds into the items of its reader. The items of one call are read before the next call is made. */
export interface Wording<Item> {
  /** The version behind which the watch resumes, if it does; `lost` resets it. `now` is a fresh timestamp. */
  beginning(now: bigint): Timestamps | 'lost' | undefined;
  /** The history is gone, and the watch begins anew. */
  reset(now: bigint): Iterable<Item>;
  /** Some of the present entries. `noteUse` keeps their snapshot. */
  entries(pairs: readonly BytePair[], noteUse: () => void): Iterable<Item>;
  /** The watch has caught up, and has given all changes up to a timestamp. */
  current(position: bigint): Iterable<Item>;
  /** The changes from `first` to before `end`. They end with a commit, unless that `goesOn` in the next call. */
  changes(changes: readonly FetchedChange[], first: number, end: number, goesOn: boolean): Iterable<Item>;
}

/** A reader that waits for nothing else would keep the event loop from turning for a whole batch. */
const changesPerTurn = 1_024;

type Pages<Item> = AsyncGenerator<Iterable<Item>>;

/** One call of `watch` or `db.changes`. It takes a batch of changes from the feed of its ranges whenever its reader has read the last one. */
export class CollectionWatch<Item> implements AsyncIterableIterator<Item> {
  /** Hears of the failures after which the watch tries again. */
  onRetry: ((error: TransactionError) => void) | undefined;
  readonly #deps: ClientDependencies;
  readonly #plan: WatchPlan;
  readonly #wording: Wording<Item>;
  readonly #ending = new AbortController();
  readonly #feed: ChangeFeed;
  readonly #progress: ProgressTimer | undefined;
  readonly #changes: FlattenedPages<Item>;

  /** @throws {TransactionError} with code `closed`. */
  constructor(deps: WatchDependencies, plan: WatchPlan, wording: Wording<Item>) {
    if (deps.isClosed()) throw new TransactionError('closed', 'the client is closed');
    const { progressMs, ranges, signal, withPrevious } = plan;
    this.#deps = deps;
    this.#plan = plan;
    this.#wording = wording;
    const { feed, leave } = deps.feeds.join({ ...(ranges[0] as StoredRange), withPrevious }, ranges.slice(1));
    this.#feed = feed;
    if (progressMs !== undefined)
      this.#progress = new ProgressTimer(deps.runtime, progressMs, () => feed.askForProgress());
    const end = (): void => this.#ending.abort();
    const unlisten = [signal, deps.feeds.closed].map((other) => other && joinAbort(other, end));
    onceAborted(this.#ending.signal, () => {
      for (const remove of unlisten) remove?.();
      feed.release(this.#ending.signal);
      leave();
    });
    if (signal?.aborted === true) end();
    // Asked for now, so that the watch sees every write that this client begins after the call.
    const begun = this.#persist((time) => time.timestamp(deps.timestamps));
    deps.leaderTimestamps.orderBehind(begun);
    this.#changes = new FlattenedPages(this.#run(begun));
    onceAborted(this.#ending.signal, () => this.#changes.end());
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<IteratorResult<Item>> {
    return this.#changes.next();
  }

  /** Ends the watch, also while `next` waits. */
  return(): Promise<IteratorResult<Item>> {
    this.#ending.abort();
    return Promise.resolve({ done: true, value: undefined });
  }

  async *#run(begun: Promise<bigint>): Pages<Item> {
    const { signal } = this.#ending;
    const { hasEntriesAfterReset, initial } = this.#plan;
    // Some waits of a watch have no timer, and the socket of a shared directory keeps no process alive.
    if (!signal.aborted) {
      const keepAlive = keepProcessAlive(this.#deps.runtime.timers);
      onceAborted(signal, () => keepAlive.cancel());
    }
    try {
      let now = await begun;
      let beginning = this.#wording.beginning(now);
      while (true) {
        try {
          if (beginning === 'lost') {
            yield this.#wording.reset(now);
            yield* this.#follow(undefined, now, hasEntriesAfterReset);
          } else yield* this.#follow(beginning, now, initial && beginning === undefined);
        } catch (error) {
          if (!(error instanceof TransactionError) || error.code !== 'snapshotExpired') throw error;
          beginning = 'lost';
          now = await this.#persist((time) => time.timestamp(this.#deps.timestamps));
        }
      }
    } catch (error) {
      if (!signal.aborted) throw toTransactionError(error);
    } finally {
      this.#ending.abort();
    }
  }

  async *#follow(resumed: Timestamps | undefined, now: bigint, withEntries: boolean): Pages<Item> {
    const { signal } = this.#ending;
    const wording = this.#wording;
    if (withEntries) yield* this.#entries(now);
    const { commit: behind, start } = resumed ?? { commit: now, start: maxTimestamp };
    // Other transactions may have been committed at the same timestamp as the last one that the watcher has seen.
    let position = start === maxTimestamp || behind === 0n ? behind : behind - 1n;
    let isCurrent = resumed === undefined;
    if (isCurrent) {
      // The watcher's permission is checked before the watch reports anything.
      if (!withEntries)
        await this.#persist((time) =>
          time.waitFor('the leaders of its range', () => this.#feed.open(position, signal)),
        );
      yield wording.current(now);
    }
    while (true) {
      const after = position;
      const batch = await (isCurrent ? this.#next(after) : this.#persist(() => this.#feed.read(after), true));
      const isNew = (change: Pick<LargeCommit, 'commitTs' | 'startTs'>): boolean =>
        change.commitTs > after && !(change.commitTs === behind && change.startTs <= start);
      const first = batch.changes.findIndex(({ change }) => isNew(change));
      for (let from = first; from >= 0 && from < batch.changes.length;) {
        if (from > first) await nextTurn(this.#deps.runtime.timers);
        const end = endOfTurn(batch.changes, from);
        yield wording.changes(batch.changes, from, end, false);
        from = end;
      }
      for (const commit of batch.large) if (isNew(commit)) yield* this.#largeCommit(commit);
      position = batch.upTo;
      const isProgress = this.#progress?.takeDue() === true && first < 0 && batch.large.length === 0;
      // In one process, the next page may come without any I/O.
      if (!batch.isWhole) await nextTurn(this.#deps.runtime.timers);
      if (!batch.isWhole || (isCurrent && !isProgress)) continue;
      isCurrent = true;
      yield wording.current(position);
    }
  }

  #next(after: bigint): Promise<ChangeBatch> {
    const batch = this.#persist(() => this.#feed.next(after, this.#ending.signal), true);
    return this.#progress?.during(batch) ?? batch;
  }

  async *#largeCommit(commit: LargeCommit): Pages<Item> {
    const reader = new LargeCommitReader(this.#deps, this.#plan, commit, this.#ending.signal);
    while (reader.hasMore) {
      const changes = await this.#persist(() => reader.next(), true);
      yield this.#wording.changes(changes, 0, changes.length, reader.hasMore);
    }
  }

  async *#entries(version: bigint): Pages<Item> {
    const reader = new SnapshotReader(version, this.#deps);
    using use = this.#deps.followUse(reader).keepOpen();
    const noteUse = () => use.note();
    for (let range of this.#plan.ranges) {
      while (true) {
        const page = await this.#persist((time) => reader.scan(range, () => time.renewed(), 1_024).next());
        if (page.done === true) break;
        yield this.#wording.entries(page.value, noteUse);
        range = { ...range, start: successorOf((page.value.at(-1) as BytePair).key) };
      }
    }
  }

  /**
   * Tries again while the cluster is unavailable or a key stays locked. Work that `mayTakeLong` in a sound cluster has its time from
   * its first failure on.
   */
  async #persist<Result>(work: (time: CallTime) => Promise<Result>, mayTakeLong = false): Promise<Result> {
    const { config, runtime } = this.#deps;
    const { signal } = this.#ending;
    const limits = { signal, timeoutMs: this.#plan.timeoutMs };
    let time = new CallTime(this.#deps, limits);
    const mayRetry = (cause: unknown, failures: number): boolean => {
      const error = toTransactionError(cause);
      if (signal.aborted || (error.code !== 'unavailable' && error.code !== 'lockTimeout')) throw error;
      if (!time.isGiven || (mayTakeLong && failures === 1)) time = new CallTime(this.#deps, limits);
      else if (time.isTooLateToAsk) throw time.named(error);
      if (failures > 1 || error.message !== lostStreamText) this.onRetry?.(error);
      return true;
    };
    if (signal.aborted) throw toTransactionError(signal.reason);
    // The requests have been repeated with shorter pauses already.
    const policy = { backoffInitialMs: 8 * config.retryInitialMs, backoffMaxMs: config.retryMaxMs };
    return retry(runtime, { policy, signal, mayRetry }, () => untilAborted(work(time), signal));
  }
}

/** An option that is false unless given. @throws {TransactionError} with code `invalidArgument`. */
export function checkedFlag(name: string, flag: unknown = false): boolean {
  if (typeof flag !== 'boolean') throw invalid(`${name}: must be true or false, got ${shown(flag)}`);
  return flag;
}

/** Lets `listener` hear of the failures after which a collection's watch tries again. */
export function hearRetries(watch: object, listener: (error: TransactionError) => void): void {
  assert(watch instanceof CollectionWatch, 'only the watch of a collection tries again');
  watch.onRetry = listener;
}

/** Where the changes end that one turn of the event loop gives. Those of one commit stay together. */
function endOfTurn(changes: readonly FetchedChange[], first: number): number {
  let end = Math.min(changes.length, first + changesPerTurn);
  while (end < changes.length && changes[end]?.change.commitTs === changes[end - 1]?.change.commitTs) end += 1;
  return end;
}
