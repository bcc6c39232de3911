import { flotillapb, type kvrpcpb } from '@flotilla/protocol';
import { compareKeys, keyText } from '@flotilla/region';
import { onceAborted } from '@flotilla/runtime';
import type { ClientParts } from '../client/client-parts.ts';
import { TransactionError } from '../client/transaction-error.ts';
import { maxTimestamp, physicalOf } from '../timestamp.ts';
import { CallTime, freshReader } from './call-time.ts';
import { boundsOf, type ChangeBatch, ChangeRound, type Tile, tilesOf } from './change-round.ts';
import type { StoredRange } from './collection-shape.ts';
import { keyBehind } from './entry-ranges.ts';
import { RoundBeat } from './round-beat.ts';

/** Batches are kept for watchers that are a little behind the fastest one. */
const maxKeptBytes = 8 * 1024 * 1024;
const maxKeptBatches = 256;
/** A watch without changes moves on this often, so that its place stays within the history that is kept. */
const idleRoundMs = 120_000;
/** A watcher joins a round under way only if that began at most this far behind the watcher. */
const maxJoinedLagMs = 5_000;

interface UnderWay {
  readonly after: bigint;
  readonly batch: Promise<ChangeBatch>;
}

/** The changes of one range, fetched only when a watcher asks, and once for all watchers of a client that are at the same place. */
export class ChangeFeed {
  watchers = 0;
  readonly #parts: ClientParts;
  readonly #range: StoredRange;
  readonly #beat: RoundBeat;
  readonly #closing = new AbortController();
  readonly #underWay = new Set<UnderWay>();
  /** The requests that wait at the stores, by their tile. One outlasts the wait that began it, and serves the next. */
  readonly #polls = new Map<string, { readonly after: bigint; readonly listeners: ((latest: bigint) => void)[] }>();
  #kept: ChangeBatch[] = [];

  constructor(parts: ClientParts, range: StoredRange, beat: RoundBeat) {
    this.#beat = beat;
    this.#parts = parts;
    this.#range = range;
  }

  /** The changes that follow a timestamp, as of now. @throws {TransactionError} with code `snapshotExpired` if the history is gone. */
  async read(after: bigint): Promise<ChangeBatch> {
    const { signal } = this.#closing;
    signal.throwIfAborted();
    const reader = await freshReader(this.#parts, { signal: undefined, remainingMs: 0 });
    if (after < (await this.#parts.historyStart())) {
      throw new TransactionError('snapshotExpired', 'the history of changes is gone');
    }
    return new ChangeRound(this.#parts, this.#range, after, reader, signal).run();
  }

  /** A batch that reaches beyond `position`; it may begin earlier. Waits while the range has no changes. */
  async next(position: bigint): Promise<ChangeBatch> {
    while (true) {
      const kept = this.#kept.findLast(({ after, upTo }) => after <= position && position < upTo);
      if (kept !== undefined) return kept;
      const isNear = ({ after }: UnderWay) => after <= position && physicalOf(position - after) < maxJoinedLagMs;
      const batch = await ([...this.#underWay].find(isNear) ?? this.#begin(position)).batch;
      if (batch.upTo > position) return batch;
    }
  }

  close(): void {
    this.#closing.abort(new Error('the watch has ended'));
    this.#kept = [];
  }

  #begin(after: bigint): UnderWay {
    const before = this.#kept.find(({ upTo }) => upTo === after);
    const fetch = async (): Promise<ChangeBatch> => {
      // After a single change the next round would most likely be empty, and cost more than the wait.
      if (before === undefined || (before.isWhole && before.changes.length <= 1)) await this.#awaitChange(after);
      if (before?.isWhole !== false) await this.#beat.next();
      const batch = await this.read(after);
      this.#keep(batch);
      return batch;
    };
    const underWay: UnderWay = { after, batch: fetch().finally(() => this.#underWay.delete(underWay)) };
    this.#underWay.add(underWay);
    return underWay;
  }

  #keep(batch: ChangeBatch): void {
    if (batch.bytes > maxKeptBytes) return;
    this.#kept.push(batch);
    let bytes = this.#kept.reduce((sum, one) => sum + one.bytes, 0);
    while (bytes > maxKeptBytes || this.#kept.length > maxKeptBatches) bytes -= this.#kept.shift()?.bytes ?? 0;
  }

  /** Resolves when a region may have a change after a timestamp. */
  async #awaitChange(after: bigint): Promise<void> {
    const { signal } = this.#closing;
    const tiles = await tilesOf(this.#parts, this.#range, signal);
    signal.throwIfAborted();
    await new Promise<void>((resolve) => {
      let isOver = false;
      const end = (): void => {
        isOver = true;
        timer.cancel();
        signal.removeEventListener('abort', end);
        resolve();
      };
      const timer = this.#parts.runtime.timers.after(idleRoundMs, end);
      onceAborted(signal, end);
      for (const tile of tiles) {
        const hear = (latest: bigint): void => {
          if (latest > after) end();
          else if (!isOver) this.#poll(tile, after, hear);
        };
        this.#poll(tile, after, hear);
      }
    });
  }

  /** A poll that began at a later place may miss a change before that place, so it is shared only with watchers that are further on. */
  #poll(tile: Tile, after: bigint, hear: (latest: bigint) => void): void {
    const name = `${keyText(tile.from)} ${keyText(tile.to)}`;
    const running = this.#polls.get(name);
    if (running !== undefined && running.after <= after) {
      running.listeners.push(hear);
      return;
    }
    const poll = { after, listeners: [hear] };
    this.#polls.set(name, poll);
    const { maxWaitMs: waitMs, requests } = this.#parts;
    const { endKey, startKey } = boundsOf(tile, this.#range);
    const build = (context: kvrpcpb.Context) => ({ context, startKey, endKey, after, waitMs });
    // Several watches share a poll, so it has no signal and runs out by itself.
    const { options } = new CallTime(this.#parts);
    // After a failure or a split the next round finds out more.
    void requests
      .byClusterKey('watch', tile.from, flotillapb.Transactions.kvAwaitChange, build, options)
      .then(
        ({ region, response }) =>
          compareKeys(keyBehind(region) ?? tile.to, tile.to) < 0 ? maxTimestamp : response.latest,
        () => maxTimestamp,
      )
      .then((latest) => {
        if (this.#polls.get(name) === poll) this.#polls.delete(name);
        for (const listener of poll.listeners) listener(latest);
      });
  }
}

/** The feeds of one client, by range. */
export class ChangeFeeds {
  /** Aborts when the client closes. */
  readonly closed: AbortSignal;
  readonly #parts: ClientParts;
  readonly #closing = new AbortController();
  readonly #beat: RoundBeat;
  readonly #feeds = new Map<string, ChangeFeed>();

  constructor(parts: ClientParts) {
    this.#parts = parts;
    this.#beat = new RoundBeat(parts.runtime);
    this.closed = this.#closing.signal;
  }

  /** The feed of a range, and the function by which the watcher leaves it. */
  join(range: StoredRange): { readonly feed: ChangeFeed; readonly leave: () => void } {
    const name = `${range.start.length} ${keyText(range.start)}${keyText(range.end)}`;
    const feed = this.#feeds.get(name) ?? new ChangeFeed(this.#parts, range, this.#beat);
    this.#feeds.set(name, feed);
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
