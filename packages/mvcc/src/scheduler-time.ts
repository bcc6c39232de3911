import type { Runtime } from '@flotilla/runtime';
import { laterOf, msBetween } from '@flotilla/txn-format';
import type { ClusterTime } from './memory/region-knowledge.ts';

/** The estimate goes this far beyond the last timestamp, since the scheduler's time may stand still. It is renewed half way. */
const maxEstimatedMs = 1_000;
/** Covers the way of the scheduler's answer to the store, and the rounding to milliseconds. */
const slackMs = 5;
/** The longest that a request waits for the scheduler. */
const maxAskingMs = 500;

/**
 * What a store knows of how far the scheduler has come. A timestamp beyond that is made up: a read there would push later commits out
 * of everybody's snapshots, and a write there would be taken for the cluster's time by a recovery.
 *
 * An honest timestamp is nearly always later than the last one that the store has had. Asking the scheduler for each would cost a round
 * trip, so there is also an estimate by the store's own clock.
 */
export class SchedulerTime {
  readonly #time: ClusterTime;
  readonly #runtime: Runtime;
  #reached = 0n;
  /** The monotonic time at which `#reached` came. */
  #heardMs = Number.POSITIVE_INFINITY;
  #questions = 0;
  /** The time that the latest answer has taken. */
  #tripMs = 0;
  /** Whether the last question got no answer in time. Requests do not wait until there is one again. */
  #isSilent = false;

  constructor(time: ClusterTime, runtime: Runtime) {
    this.#time = time;
    this.#runtime = runtime;
  }

  /** How long to wait for a timestamp that a request cannot do without. A scheduler that is only slow answers within this time. */
  get patienceMs(): number {
    return Math.max(maxAskingMs, 2 * this.#tripMs);
  }

  /** The latest timestamp that the store has had from the scheduler. */
  get reached(): bigint {
    return this.#reached;
  }

  /** Whether the scheduler has certainly reached a timestamp. */
  hasReached(timestamp: bigint): boolean {
    return timestamp <= this.#reached;
  }

  /** Whether the scheduler has reached a timestamp by the estimate. That is wrong by up to 5 ms, or a second while its time stands still. */
  hasProbablyReached(timestamp: bigint): boolean {
    const leadMs = msBetween(this.#reached, timestamp);
    const passedMs = this.#runtime.clock.monotonicMs() - this.#heardMs;
    if (leadMs > Math.min(passedMs, maxEstimatedMs) + slackMs) return false;
    if (leadMs > maxEstimatedMs / 2 && this.#questions === 0) this.#probe();
    return true;
  }

  /** Asks the scheduler whether it has reached a timestamp. */
  async ask(timestamp: bigint): Promise<'reached' | 'ahead' | 'unknown'> {
    const fresh = await this.next();
    if (this.hasReached(timestamp)) return 'reached';
    return fresh === undefined ? 'unknown' : 'ahead';
  }

  /**
   * A timestamp that is later than all that were given out before the call; `undefined` if the scheduler gives none in time. The calls of
   * one turn share a request.
   */
  next(waitMs = maxAskingMs): Promise<bigint | undefined> | bigint {
    return this.#atOnce(1) ?? this.#within(waitMs, () => this.#fetch(() => this.#time.timestamp(), itself));
  }

  /** As `next`, for several timestamps. */
  nextMany(count: number, waitMs: number): Promise<readonly bigint[] | undefined> | readonly bigint[] {
    const first = this.#atOnce(count);
    if (first !== undefined) return Array.from({ length: count }, (_, at) => first + BigInt(at));
    const ask = () => Promise.all(Array.from({ length: count }, () => this.#time.timestamp()));
    return this.#within(waitMs, () => this.#fetch(ask, (all) => all.reduce(laterOf, 0n)));
  }

  #atOnce(count: number): bigint | undefined {
    const first = this.#time.timestampsAtOnce?.(count);
    if (first !== undefined) this.#hear(first + BigInt(count - 1), undefined);
    return first;
  }

  #hear(timestamp: bigint, askedMs: number | undefined): void {
    this.#isSilent = false;
    this.#reached = laterOf(this.#reached, timestamp);
    this.#heardMs = this.#runtime.clock.monotonicMs();
    this.#tripMs = this.#heardMs - (askedMs ?? this.#heardMs);
  }

  #within<Answer>(waitMs: number, fetch: () => Promise<Answer | undefined>): Promise<Answer | undefined> {
    if (this.#isSilent) {
      if (this.#questions === 0) this.#probe();
      return Promise.resolve(undefined);
    }
    return new Promise((resolve) => {
      const timer = this.#runtime.timers.after(waitMs, () => {
        this.#isSilent = true;
        resolve(undefined);
      });
      void fetch().then((answer) => {
        timer.cancel();
        resolve(answer);
      });
    });
  }

  #probe(): void {
    void this.#fetch(() => this.#time.timestamp(), itself);
  }

  async #fetch<Answer>(ask: () => Promise<Answer>, latestOf: (answer: Answer) => bigint): Promise<Answer | undefined> {
    const askedMs = this.#runtime.clock.monotonicMs();
    this.#questions += 1;
    const answer = await ask().catch(() => undefined);
    this.#questions -= 1;
    if (answer === undefined) this.#isSilent = true;
    else this.#hear(latestOf(answer), askedMs);
    return answer;
  }
}

function itself(timestamp: bigint): bigint {
  return timestamp;
}
