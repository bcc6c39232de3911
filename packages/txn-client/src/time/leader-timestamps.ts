import { keyText } from '@flotilla/region';
import { assert, type Runtime } from '@flotilla/runtime';
import type { CallTime } from './call-time.ts';
import type { TimestampSource } from './timestamp-source.ts';

/** A timestamp that identifies one write, and that may be older than the write's call. */
export interface WriteId {
  readonly start: bigint;
  /** The monotonic time at which the timestamp was asked for. */
  readonly startMs: number;
}

interface IdRange {
  next: bigint;
  left: number;
  readonly askedAtMs: number;
}

const idsPerRange = 256;
/**
 * No guarantee rests on this age, and the lifetime of old versions may be shorter. A store refuses an id from before the safe point, and
 * the write then takes a fresh timestamp. If it refuses a repetition so, the outcome of the write may stay unknown.
 */
const maxIdAgeMs = 60_000;
const renewAfterMs = 20_000;

/** Tells whether a client leaves timestamps to the leaders, and gives ids to the writes for which it does. */
export class LeaderTimestamps {
  readonly #timestamps: TimestampSource;
  readonly #runtime: Pick<Runtime, 'clock' | 'logger'>;
  readonly #isWanted: boolean;
  #range: IdRange | undefined;
  #isRenewing = false;
  /** How many single writes to each key wait for a timestamp of their own. */
  readonly #fetching = new Map<string, number>();
  /** How many timestamps are on their way that later calls have to follow. */
  #awaited = 0;

  constructor(timestamps: TimestampSource, runtime: Pick<Runtime, 'clock' | 'logger'>, isWanted: boolean) {
    this.#timestamps = timestamps;
    this.#runtime = runtime;
    this.#isWanted = isWanted;
  }

  /** Whether a request may have `leaderTimestamp` now. */
  get areOffered(): boolean {
    return this.#isWanted && this.#awaited === 0;
  }

  /**
   * Orders the calls that begin from now on behind a timestamp which the client has asked for, and which no caller awaits. A leader could be
   * at the scheduler first, so until the timestamp has come, those calls ask for their own in the same line.
   */
  orderBehind(timestamp: Promise<bigint>): void {
    this.#awaited += 1;
    const end = (): void => {
      this.#awaited -= 1;
    };
    timestamp.then(end, end);
  }

  /** An id for a write whose timestamp the leader fetches; `undefined` if the write has to bring its own. */
  takeWriteId(): WriteId | undefined {
    const range = this.hasWriteId ? this.#range : undefined;
    if (range === undefined) return undefined;
    assert(range.left > 0, 'an id lies in the range that the scheduler has given to this client');
    range.left -= 1;
    return { start: range.next++, startMs: range.askedAtMs };
  }

  /** As `takeWriteId`, for a single write. The write gets no id while an earlier one to its key waits in `fetchFor`, which it would overtake. */
  takeWriteIdFor(key: Uint8Array): WriteId | undefined {
    return this.#fetching.size > 0 && this.#fetching.has(keyText(key)) ? undefined : this.takeWriteId();
  }

  /** Whether earlier writes may be under way with ids, so that they still wait for their leaders' timestamps. */
  get areWriteIdsInUse(): boolean {
    return this.#range !== undefined && this.#nowMs - this.#range.askedAtMs <= maxIdAgeMs && this.areOffered;
  }

  /** The timestamp of a single write that has no id. */
  fetchFor(key: Uint8Array, time: CallTime): Promise<bigint> {
    const text = keyText(key);
    const timestamp = time.timestamp(this.#timestamps);
    const leave = (): void => {
      const others = (this.#fetching.get(text) ?? 0) - 1;
      if (others > 0) this.#fetching.set(text, others);
      else this.#fetching.delete(text);
    };
    this.#fetching.set(text, (this.#fetching.get(text) ?? 0) + 1);
    timestamp.then(leave, leave);
    return timestamp;
  }

  /** Whether `takeWriteId` would give an id. If not, ids are fetched for later calls. */
  get hasWriteId(): boolean {
    if (!this.areOffered) return false;
    const range = this.#range;
    const ageMs = this.#nowMs - (range?.askedAtMs ?? Number.NEGATIVE_INFINITY);
    if (range === undefined || range.left <= idsPerRange / 2 || ageMs > renewAfterMs) void this.#renew();
    return range !== undefined && range.left > 0 && ageMs <= maxIdAgeMs;
  }

  /** Gives up the range, because a store has found one of its ids too old. */
  dropWriteIds(): void {
    this.#range = undefined;
  }

  get #nowMs(): number {
    return this.#runtime.clock.monotonicMs();
  }

  async #renew(): Promise<void> {
    if (this.#isRenewing) return;
    this.#isRenewing = true;
    const askedAtMs = this.#nowMs;
    try {
      this.#range = { next: await this.#timestamps.range(idsPerRange), left: idsPerRange, askedAtMs };
    } catch (error) {
      this.#runtime.logger.debug('no ids for writes were fetched', { error });
    }
    this.#isRenewing = false;
  }
}
