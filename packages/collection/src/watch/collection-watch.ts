import { kvrpcpb } from '@flotilla/protocol';
import { successorOf } from '@flotilla/region';
import { assert, joinAbort, nextTurn, onceAborted, retry, untilAborted } from '@flotilla/runtime';
import type { ClientDependencies } from '@flotilla/txn-client';
import {
  type BytePair,
  CallTime,
  requireFeature,
  SnapshotReader,
  TransactionError,
  toTransactionError,
} from '@flotilla/txn-client';
import { contentOf, maxTimestamp } from '@flotilla/txn-format';
import { invalid, shown } from '../call-options.ts';
import type { CollectionShape, StoredRange } from '../entries/collection-shape.ts';
import { formatVersion, parseVersion, type Timestamps, versionBehind } from '../entries/version.ts';
import type { ChangeFeed, ChangeFeeds } from './change-feed.ts';
import type { FetchedChange } from './change-round.ts';
import { FlattenedPages } from './flattened-pages.ts';
import { lostStreamText } from './pushed-range.ts';
import type { Change, ChangeWithPrevious as Reported, WatchOptions } from './watch-calls.ts';

const { EntryChangeKind: Kind } = kvrpcpb;
/** A reader that waits for nothing else would keep the event loop from turning for a whole batch. */
const changesPerTurn = 1_024;

type Pages<Value, Key> = AsyncGenerator<Iterable<Reported<Value, Key>>>;

/** One watch. It takes a batch of changes from its range's feed whenever its reader has read the last one. */
export class CollectionWatch<Value, Key> implements AsyncIterableIterator<Reported<Value, Key>> {
  /** Hears of the failures after which the watch tries again. */
  onRetry: ((error: TransactionError) => void) | undefined;
  readonly #deps: ClientDependencies;
  readonly #shape: CollectionShape<Value, Key>;
  readonly #range: StoredRange;
  readonly #withPrevious: boolean;
  readonly #timeoutMs: number | undefined;
  readonly #ending = new AbortController();
  readonly #feed: ChangeFeed;
  readonly #changes: FlattenedPages<Reported<Value, Key>>;

  /** @throws {TransactionError} with code `invalidArgument` or `closed`. */
  constructor(
    deps: ClientDependencies,
    feeds: ChangeFeeds,
    shape: CollectionShape<Value, Key>,
    range: StoredRange,
    options: WatchOptions,
  ) {
    const { after, initial = false, previous = false, signal, timeoutMs } = options;
    if (typeof initial !== 'boolean') throw invalid(`initial: must be true or false, got ${shown(initial)}`);
    if (typeof previous !== 'boolean') throw invalid(`previous: must be true or false, got ${shown(previous)}`);
    if (initial && after !== undefined)
      throw invalid('initial: cannot be combined with after; a watch either begins or resumes');
    if (deps.isClosed()) throw new TransactionError('closed', 'the client is closed');
    const resumed = after === undefined ? undefined : parseVersion('after', after);
    this.#deps = deps;
    this.#shape = shape;
    this.#range = range;
    this.#withPrevious = previous;
    this.#timeoutMs = timeoutMs;
    const { feed, leave } = feeds.join({ ...range, withPrevious: previous });
    this.#feed = feed;
    const end = (): void => this.#ending.abort();
    const unlisten = [signal, feeds.closed].map((other) => other && joinAbort(other, end));
    onceAborted(this.#ending.signal, () => {
      for (const remove of unlisten) remove?.();
      feed.release(this.#ending.signal);
      leave();
    });
    if (signal?.aborted === true) end();
    // Asked for now, so that the watch sees every write that this client begins after the call.
    const begun = this.#persist((time) => time.timestamp(deps.timestamps));
    deps.leaderTimestamps.orderBehind(begun);
    this.#changes = new FlattenedPages(this.#run(begun, resumed, initial));
    onceAborted(this.#ending.signal, () => this.#changes.end());
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<IteratorResult<Reported<Value, Key>>> {
    return this.#changes.next();
  }

  /** Ends the watch, also while `next` waits. */
  return(): Promise<IteratorResult<Reported<Value, Key>>> {
    this.#ending.abort();
    return Promise.resolve({ done: true, value: undefined });
  }

  async *#run(begun: Promise<bigint>, resumed: Timestamps | undefined, initial: boolean): Pages<Value, Key> {
    const { signal } = this.#ending;
    try {
      let now = await begun;
      const feature = this.#withPrevious ? 'the previous values of a watch' : 'collections';
      await this.#persist(async (time) => requireFeature(this.#deps.clusterVersion, feature, time));
      // A version of the future comes from another cluster.
      let isReset = resumed !== undefined && resumed.commit > now;
      while (true) {
        try {
          if (isReset) yield [{ type: 'reset', version: versionBehind(now) }];
          yield* this.#follow(isReset ? undefined : resumed, now, isReset || initial);
        } catch (error) {
          if (!(error instanceof TransactionError) || error.code !== 'snapshotExpired') throw error;
          isReset = true;
          now = await this.#persist((time) => time.timestamp(this.#deps.timestamps));
        }
      }
    } catch (error) {
      if (!signal.aborted) throw toTransactionError(error);
    } finally {
      this.#ending.abort();
    }
  }

  async *#follow(resumed: Timestamps | undefined, now: bigint, withEntries: boolean): Pages<Value, Key> {
    const { signal } = this.#ending;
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
      yield [{ type: 'current', version: versionBehind(now) }];
    }
    while (true) {
      const after = position;
      const batch = await this.#persist(
        () => (isCurrent ? this.#feed.next(after, signal) : this.#feed.read(after)),
        true,
      );
      const first = batch.changes.findIndex(({ change }) => {
        return change.commitTs > after && !(change.commitTs === behind && change.startTs <= start);
      });
      for (let from = first; from >= 0 && from < batch.changes.length; ) {
        if (from > first) await nextTurn(this.#deps.runtime.timers);
        const end = endOfTurn(batch.changes, from);
        yield this.#changesOf(batch.changes, from, end);
        from = end;
      }
      position = batch.upTo;
      if (isCurrent || !batch.isWhole) continue;
      isCurrent = true;
      yield [{ type: 'current', version: versionBehind(position) }];
    }
  }

  async *#entries(version: bigint): Pages<Value, Key> {
    const reader = new SnapshotReader(version, this.#deps);
    const noteUse = this.#deps.followUse(version);
    for (let range = this.#range; ; ) {
      const page = await this.#persist((time) => reader.scan(range, () => time.renewed(), 1_024).next());
      if (page.done === true) return;
      yield this.#putsOf(page.value, noteUse);
      range = { ...range, start: successorOf((page.value.at(-1) as BytePair).key) };
    }
  }

  *#putsOf(pairs: readonly BytePair[], noteUse: () => void): Generator<Reported<Value, Key>> {
    for (const pair of pairs) {
      const { key, value, version } = this.#shape.entryOf(pair);
      noteUse();
      yield { type: 'put', key, value, version };
    }
  }

  *#changesOf(changes: readonly FetchedChange[], first: number, end: number): Generator<Reported<Value, Key>> {
    for (let at = first; at < end; at += 1) yield this.#changeOf(changes[at] as FetchedChange);
  }

  #changeOf(fetched: FetchedChange): Reported<Value, Key> {
    const shape = this.#shape;
    const { change } = fetched;
    const { floor } = this.#deps.nearby.session;
    // Even the client's own change shows it the state before, which another client may have written.
    if (this.#withPrevious) floor.noteRead(change.commitTs);
    else floor.noteEntry(change.key, change.commitTs);
    fetched.version ??= formatVersion(change.commitTs, change.startTs);
    const { version } = fetched;
    // A watch outlives its connections, and with them the cluster version that it has required.
    if (this.#withPrevious && change.previous === undefined && change.wasAbsent !== true) {
      const text = `previous: the node that has ${shape.describe(change.key)} is of a release before 0.5, and tells no previous values; upgrade all nodes`;
      throw new TransactionError('unsupported', text);
    }
    try {
      if (shape.hasTextKeys) fetched.textKey ??= shape.keyOf(change.key) as string;
      const key = shape.hasTextKeys ? (fetched.textKey as Key) : shape.keyOf(change.key);
      let plain: Change<Value, Key>;
      if (change.kind === Kind.PUT) {
        fetched.content ??= contentOf(change.value);
        plain = { type: 'put', key, value: shape.decodeContent(change.key, fetched.content), version };
      } else plain = { type: change.kind === Kind.EXPIRE ? 'expire' : 'delete', key, version };
      const previous = change.previous && shape.decode(change.key, change.previous);
      // The types of `watch` promise `previous` only to those who have asked for it.
      return (change.previous === undefined ? plain : { ...plain, previous }) as Reported<Value, Key>;
    } catch (error) {
      // The change stays in the history, so a resumed watch meets it again even after the key has been rewritten.
      throw invalid(`${(error as Error).message}, or skip this change's transaction with after: '${version}'`);
    }
  }

  /**
   * Tries again while the cluster is unavailable or a key stays locked. Work that `mayTakeLong` in a sound cluster has its time from
   * its first failure on.
   */
  async #persist<Result>(work: (time: CallTime) => Promise<Result>, mayTakeLong = false): Promise<Result> {
    const { config, runtime } = this.#deps;
    const { signal } = this.#ending;
    const limits = { signal, timeoutMs: this.#timeoutMs };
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
