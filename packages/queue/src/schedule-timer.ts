import type { TimerHandle } from '@flotilla/runtime';
import { TransactionError } from '@flotilla/txn-client';
import { limits } from './queue-limits.ts';
import type { QueueStore } from './queue-store.ts';
import { addOccurrences } from './schedule-records.ts';

/** Adds the jobs of a queue's schedules for one worker, also while its slots are busy. It does nothing until it is told of a schedule. */
export class ScheduleTimer {
  readonly #store: QueueStore<unknown>;
  readonly #onError: (error: unknown) => void;
  #timer: TimerHandle | undefined;
  #underWay: Promise<void> | undefined;
  #mustLook = false;
  #isClosed = false;

  constructor(store: QueueStore<unknown>, onError: (error: unknown) => void) {
    this.#store = store;
    this.#onError = onError;
  }

  /** Takes in that the schedules may have changed, or that one may be due. */
  look(): void {
    if (this.#isClosed) return;
    this.#mustLook = true;
    this.#underWay ??= this.#run();
  }

  /** Resolves when no transaction is under way. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    await this.#underWay;
  }

  async #run(): Promise<void> {
    const { clock } = this.#store;
    while (this.#mustLook && !this.#isClosed) {
      this.#mustLook = false;
      this.#timer?.cancel();
      const aheadMs = await this.#store.edit(addOccurrences, { attempts: 1 }).catch((error: unknown) => {
        // After a conflict another worker has most likely added the jobs.
        if (error instanceof TransactionError && error.isRetryable) return 0;
        if (!this.#isClosed) this.#onError(error);
        return limits.pollEveryMs;
      });
      if (aheadMs !== undefined && !this.#isClosed)
        this.#timer = clock.at(clock.nextLookMs(aheadMs), () => this.look());
    }
    this.#underWay = undefined;
  }
}
