import type { RegionCallOptions } from '@flotilla/client/routing';
import { type Clock, untilAborted } from '@flotilla/runtime';
import type { TransactionConfig } from './config.ts';
import { TransactionError } from './transaction-error.ts';

/** A shared signal for callers that never abort; creating one for each call costs more than reading a region's records. */
export const neverAborted: AbortSignal = new AbortController().signal;

/** How long an operation waits for others' locks, and what its requests are sent with. */
export class TimeBudget {
  readonly signal: AbortSignal | undefined;
  protected readonly startMs: number;
  protected readonly limitMs: number;
  readonly #clock: Clock;
  readonly #config: TransactionConfig;
  /** The budget whose time the requests have, where this one only limits the wait for locks. */
  #whole: TimeBudget | undefined;
  #met: Set<bigint> | undefined;

  constructor(clock: Clock, config: TransactionConfig, waitMs: number, signal?: AbortSignal) {
    this.signal = signal;
    this.#clock = clock;
    this.startMs = clock.monotonicMs();
    this.limitMs = waitMs;
    this.#config = config;
  }

  /** For calls that need a signal. */
  get anySignal(): AbortSignal {
    return this.signal ?? neverAborted;
  }

  get remainingMs(): number {
    return Math.max(0, this.limitMs - this.spentMs);
  }

  get spentMs(): number {
    return this.#clock.monotonicMs() - this.startMs;
  }

  /** The options of the next request. It has the time that is left, but some time even if the caller does not wait for locks. */
  get options(): RegionCallOptions {
    if (this.#whole !== undefined) return this.#whole.options;
    const { limitMs, signal, startMs } = this;
    const { requestTimeoutMs } = this.#config;
    return this.remainingMs > requestTimeoutMs
      ? { signal, timeoutMs: limitMs, sinceMs: startMs }
      : { signal, timeoutMs: requestTimeoutMs };
  }

  /** Whether a request that is sent now would be cut off by the end of the time. */
  get isTooLateToAsk(): boolean {
    return false;
  }

  /** A budget that waits for locks for `waitMs`, and whose requests have the time of this one. */
  waitingFor(waitMs: number): TimeBudget {
    const budget = new TimeBudget(this.#clock, this.#config, waitMs, this.signal);
    budget.#whole = waitMs < this.remainingMs ? this : undefined;
    return budget;
  }

  /** Notes that another transaction is in the way; returns whether this is the first time in this operation. */
  meetsFirst(other: bigint): boolean {
    this.#met ??= new Set();
    if (this.#met.has(other)) return false;
    this.#met.add(other);
    return true;
  }

  /** @throws {TransactionError} with code `cancelled` once the caller has given up. */
  check(): void {
    if (this.signal?.aborted === true) throw cancelledBy(this.signal.reason);
  }
}

/**
 * Waits for what callers share, such as a request for timestamps, until this caller gives up.
 *
 * @throws {TransactionError} with code `cancelled`.
 */
export function unlessCancelled<T>(shared: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  return untilAborted(shared, signal, cancelledBy);
}

function cancelledBy(cause: unknown): TransactionError {
  return new TransactionError('cancelled', 'the caller gave up', { cause });
}
