// A timestamp orders a call behind everything that has ended before the call began. For that it only has to be given out between the call
// and its effect, so the region's leader can fetch it in the client's place. That saves a round trip where the scheduler is near the leader.
//
// A write also needs a name by which its repetitions are recognised, before its first request leaves. A name has to be unique but not
// fresh, so the client keeps some timestamps in stock.
import { InvalidArgumentError, RegionRefusalError } from '@flotilla/client';
import { keyText } from '@flotilla/region';
import { assert, type Runtime } from '@flotilla/runtime';
import type { ClusterVersionTracker } from '@flotilla/scheduler-client';
import type { CallTime } from './call-time.ts';
import type { TimestampSource } from './timestamp-source.ts';

/** A timestamp that names one write, and that may be older than the write's call. */
export interface WriteName {
  readonly start: bigint;
  /** The monotonic time at which the timestamp was asked for. */
  readonly startMs: number;
}

interface Stock {
  next: bigint;
  left: number;
  readonly askedAtMs: number;
}

const namesPerStock = 256;
/**
 * No guarantee rests on this age, and the lifetime of old versions may be shorter. A store refuses a name from before the safe point, and
 * the write then takes a fresh timestamp. If it refuses a repetition so, the outcome of the write may stay unknown.
 */
const maxNameAgeMs = 60_000;
const renewAfterMs = 20_000;

/** Tells whether a client leaves timestamps to the leaders, and names the writes for which it does. */
export class LeaderTimestamps {
  readonly #timestamps: TimestampSource;
  readonly #clusterVersion: ClusterVersionTracker;
  readonly #runtime: Pick<Runtime, 'clock' | 'logger'>;
  readonly #isWanted: boolean;
  #stock: Stock | undefined;
  #isRenewing = false;
  /** How many single writes to each key wait for a timestamp of their own. */
  readonly #fetching = new Map<string, number>();
  /** How many timestamps are on their way that later calls have to follow. */
  #awaited = 0;

  constructor(
    timestamps: TimestampSource,
    clusterVersion: ClusterVersionTracker,
    runtime: Pick<Runtime, 'clock' | 'logger'>,
    isWanted: boolean,
  ) {
    this.#timestamps = timestamps;
    this.#clusterVersion = clusterVersion;
    this.#runtime = runtime;
    this.#isWanted = isWanted;
  }

  /** Whether a request may have `leaderTimestamp` now. */
  get areOffered(): boolean {
    return this.#isWanted && this.#awaited === 0 && this.#clusterVersion.allows('leaderTimestamps');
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

  /**
   * Whether a request with `leaderTimestamp` has failed as a store of release 0.4 refuses it, without effect. The request may have been made
   * before its node went back. The caller repeats it with a timestamp of its own, which also shows a request that is invalid in any case.
   */
  noteRefusal(error: unknown): boolean {
    // A region's refusal comes after the store has accepted the fields.
    if (!(error instanceof InvalidArgumentError) || error.cause instanceof RegionRefusalError) return false;
    this.#clusterVersion.forget();
    return true;
  }

  /** A name for a write whose timestamp the leader fetches; `undefined` if the write has to bring its own. */
  takeName(): WriteName | undefined {
    const stock = this.hasName ? this.#stock : undefined;
    if (stock === undefined) return undefined;
    assert(stock.left > 0, 'a name lies in the range that the scheduler has given to this client');
    stock.left -= 1;
    return { start: stock.next++, startMs: stock.askedAtMs };
  }

  /** As `takeName`, for a single write. The write gets no name while an earlier one to its key waits in `fetchFor`, which it would overtake. */
  takeNameFor(key: Uint8Array): WriteName | undefined {
    return this.#fetching.size > 0 && this.#fetching.has(keyText(key)) ? undefined : this.takeName();
  }

  /** Whether earlier writes may be under way with names, so that they still wait for their leaders' timestamps. */
  get areNamesInUse(): boolean {
    return this.#stock !== undefined && this.#nowMs - this.#stock.askedAtMs <= maxNameAgeMs && this.areOffered;
  }

  /** The timestamp of a single write that has no name. */
  fetchFor(key: Uint8Array, time: CallTime): Promise<bigint> {
    const name = keyText(key);
    const timestamp = time.timestamp(this.#timestamps);
    const leave = (): void => {
      const others = (this.#fetching.get(name) ?? 0) - 1;
      if (others > 0) this.#fetching.set(name, others);
      else this.#fetching.delete(name);
    };
    this.#fetching.set(name, (this.#fetching.get(name) ?? 0) + 1);
    timestamp.then(leave, leave);
    return timestamp;
  }

  /** Whether `takeName` would give a name. If not, names are fetched for later calls. */
  get hasName(): boolean {
    if (!this.areOffered) return false;
    const stock = this.#stock;
    const ageMs = this.#nowMs - (stock?.askedAtMs ?? Number.NEGATIVE_INFINITY);
    if (stock === undefined || stock.left <= namesPerStock / 2 || ageMs > renewAfterMs) void this.#renew();
    return stock !== undefined && stock.left > 0 && ageMs <= maxNameAgeMs;
  }

  /** Gives up the stock, because a store has found one of its names too old. */
  dropNames(): void {
    this.#stock = undefined;
  }

  get #nowMs(): number {
    return this.#runtime.clock.monotonicMs();
  }

  async #renew(): Promise<void> {
    if (this.#isRenewing) return;
    this.#isRenewing = true;
    const askedAtMs = this.#nowMs;
    try {
      this.#stock = { next: await this.#timestamps.range(namesPerStock), left: namesPerStock, askedAtMs };
    } catch (error) {
      this.#runtime.logger.debug('no names for writes were fetched', { error });
    }
    this.#isRenewing = false;
  }
}
