import type { TimerHandle, Timers } from '@flotilla/runtime';
import { TransactionError } from '@flotilla/txn-client';
import { limits } from './queue-limits.ts';

/**
 * Tells when a worker has tried something for long without success and without an error that was reported, as when each of its transactions
 * loses a conflict or takes many slow requests. It counts the beats of a timer, so that a process that was paused reports nothing.
 */
export class StallWatch {
  readonly #beats: TimerHandle;
  /** `undefined` while nothing is tried. */
  #silentMs: number | undefined;
  #cause: unknown;

  /** `what` completes "for 12 s the worker has tried in vain to". */
  constructor(timers: Timers, what: string, report: (error: Error) => void) {
    this.#beats = timers.every(limits.stallCheckMs, () => {
      if (this.#silentMs === undefined) return;
      this.#silentMs += limits.stallCheckMs;
      if (this.#silentMs < limits.stallMs) return;
      this.#silentMs = 0;
      const cause = this.#cause;
      const reason = Error.isError(cause) ? cause.message : 'the database answers too slowly';
      const text = `for ${limits.stallMs / 1_000} s the worker has tried in vain to ${what}: ${reason}`;
      report(new TransactionError('unavailable', text, { cause }));
    });
  }

  /** An attempt begins. */
  begin(): void {
    this.#silentMs ??= 0;
  }

  /** The attempt has failed in a way that is no news by itself. */
  noteLoss(cause: unknown): void {
    this.#cause = cause;
  }

  /** The attempt has succeeded, or its failure is reported. */
  end(): void {
    this.#silentMs = undefined;
    this.#cause = undefined;
  }

  close(): void {
    this.#beats.cancel();
  }
}
