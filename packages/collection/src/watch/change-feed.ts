import type { StoreChannels } from '@flotilla/client';
import { keyText } from '@flotilla/region';
import type { ClientDependencies } from '@flotilla/txn-client';
import { SnapshotReader, TransactionError } from '@flotilla/txn-client';
import { msBetween } from '@flotilla/txn-format';
import type { StoredRange } from '../entries/collection-shape.ts';
import { type ChangeBatch, ChangeRound, type WatchedRanges } from './change-round.ts';
import { FeedStreams } from './feed-stream.ts';
import { PushedRange } from './pushed-range.ts';

/** Batches are kept for watchers that are a little behind the fastest one. */
const maxKeptBytes = 8 * 1024 * 1024;
const maxKeptBatches = 512;
/** A watcher joins a round under way only if that began at most this far behind the watcher. */
const maxJoinedLagMs = 5_000;

interface UnderWay {
  readonly after: bigint;
  readonly batch: Promise<ChangeBatch>;
}

/** The changes of some ranges, for all their watchers in a client. The leaders push them; a watcher that is behind reads them. */
export class ChangeFeed {
  watchers = 0;
  readonly #deps: ClientDependencies;
  readonly #watched: WatchedRanges;
  readonly #pushed: PushedRange;
  readonly #closing = new AbortController();
  readonly #underWay = new Set<UnderWay>();
  #kept: ChangeBatch[] = [];
  #isAskingForProgress = false;

  constructor(deps: ClientDependencies, watched: WatchedRanges, streams: FeedStreams) {
    this.#deps = deps;
    this.#watched = watched;
    this.#pushed = new PushedRange(deps, watched, streams, (batch) => this.#keep(batch));
  }

  /** Resolves when the leaders of the range have accepted the watch. `watcher` aborts when the watch ends. */
  async open(position: bigint, watcher: AbortSignal): Promise<void> {
    while (true) {
      watcher.throwIfAborted();
      const opening = this.#pushed.open(position, watcher);
      if (opening === undefined) return;
      await opening;
    }
  }

  /** The changes that follow a timestamp, as of now. @throws {TransactionError} with code `snapshotExpired` if the history is gone. */
  async read(after: bigint): Promise<ChangeBatch> {
    const { signal } = this.#closing;
    signal.throwIfAborted();
    const reader = new SnapshotReader(await this.#deps.timestamps.next(), this.#deps);
    if (after < (await this.#deps.historyStart())) {
      throw new TransactionError('snapshotExpired', 'the history of changes is gone');
    }
    return new ChangeRound(this.#deps, this.#watched, after, reader, signal).run();
  }

  /** A batch that reaches beyond `position`; it may begin earlier. Waits while the range has no changes. */
  async next(position: bigint, watcher: AbortSignal): Promise<ChangeBatch> {
    if (this.watchers === 1) this.#kept = this.#kept.filter(({ upTo }) => upTo > position);
    while (true) {
      watcher.throwIfAborted();
      const kept = this.#kept.findLast(({ after, upTo }) => after <= position && position < upTo);
      if (kept !== undefined) return kept;
      const step = this.#pushed.advance(position, watcher);
      const batch = await (step === 'read' ? this.#readOnce(position) : step);
      if (batch !== undefined && batch.upTo > position) return batch;
    }
  }

  /** Has a batch come that reaches the present, even if it is empty. Without a timestamp none comes, and the watcher asks again. */
  askForProgress(): void {
    if (this.#isAskingForProgress) return;
    this.#isAskingForProgress = true;
    void this.#deps.timestamps
      .next()
      .catch(() => 0n)
      .then((now) => {
        this.#isAskingForProgress = false;
        this.#pushed.want(now);
      });
  }

  /** Ends the wait of a watcher that has ended. */
  release(watcher: AbortSignal): void {
    this.#pushed.release(watcher);
  }

  close(): void {
    this.#closing.abort(new Error('the watch has ended'));
    this.#pushed.close();
    this.#kept = [];
  }

  /** Watchers that are at about the same place share a round. */
  #readOnce(position: bigint): Promise<ChangeBatch> {
    const isNear = ({ after }: UnderWay) => after <= position && msBetween(after, position) < maxJoinedLagMs;
    const near = [...this.#underWay].find(isNear);
    if (near !== undefined) return near.batch;
    const fetch = async (): Promise<ChangeBatch> => {
      const batch = await this.read(position);
      this.#keep(batch);
      this.#pushed.noteRead(batch.upTo);
      return batch;
    };
    const underWay: UnderWay = { after: position, batch: fetch().finally(() => this.#underWay.delete(underWay)) };
    this.#underWay.add(underWay);
    return underWay.batch;
  }

  /** The latest batch is kept whatever its size. */
  #keep(batch: ChangeBatch): void {
    this.#kept.push(batch);
    let bytes = this.#kept.reduce((sum, one) => sum + one.bytes, -batch.bytes);
    while (bytes > maxKeptBytes || this.#kept.length > maxKeptBatches) bytes -= this.#kept.shift()?.bytes ?? 0;
  }
}

/** The feeds of one client, by their ranges. */
export class ChangeFeeds {
  /** Aborts when the client closes. */
  readonly closed: AbortSignal;
  readonly #deps: ClientDependencies;
  readonly #closing = new AbortController();
  readonly #streams: FeedStreams;
  readonly #feeds = new Map<string, ChangeFeed>();

  constructor(deps: ClientDependencies, channels: StoreChannels) {
    this.#deps = deps;
    this.#streams = new FeedStreams(channels, deps.runtime.timers);
    this.closed = this.#closing.signal;
  }

  /** The feed of a range and of those that follow it, and the function by which the watcher leaves it. */
  join(
    range: StoredRange & Pick<WatchedRanges, 'withPrevious'>,
    further: readonly StoredRange[] = [],
  ): { readonly feed: ChangeFeed; readonly leave: () => void } {
    const { withPrevious } = range;
    const ranges = [range, ...further];
    const bounds = ranges.map(({ end, start }) => `${start.length} ${end.length} ${keyText(start)}${keyText(end)}`);
    const name = `${withPrevious} ${bounds.join('')}`;
    const feed = this.#feeds.getOrInsertComputed(
      name,
      () => new ChangeFeed(this.#deps, { ranges, withPrevious }, this.#streams),
    );
    feed.watchers += 1;
    const leave = (): void => {
      feed.watchers -= 1;
      if (feed.watchers > 0) return;
      feed.close();
      this.#feeds.delete(name);
    };
    return { feed, leave };
  }

  close(): void {
    this.#closing.abort();
  }
}
