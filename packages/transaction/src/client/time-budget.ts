import type { CallOptions } from '@flotilla/client';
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
  readonly #requestTimeoutMs: number;
  #met: Set<bigint> | undefined;

  constructor(clock: Clock, config: TransactionConfig, waitMs: number, signal?: AbortSignal) {
    this.signal = signal;
    this.#clock = clock;
    this.startMs = clock.monotonicMs();
    this.limitMs = waitMs;
    this.#requestTimeoutMs = config.requestTimeoutMs;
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

  /** The options of the next request, which gets its own timeout even if the caller does not wait for locks. */
  get options(): CallOptions {
    return { signal: this.signal, timeoutMs: this.#requestTimeoutMs };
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
