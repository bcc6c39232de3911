import type { TimerHandle } from '@flotilla/runtime';
import { TransactionError } from '@flotilla/txn-client';
import type { QueueEdit } from './queue-edit.ts';
import { limits } from './queue-limits.ts';
import type { QueueStore } from './queue-store.ts';
import { addOccurrences, replanSchedules } from './schedule-records.ts';

/** Adds the jobs of a queue's schedules for one worker, also while its slots are busy. It does nothing until it is told of a schedule. */
export class ScheduleTimer {
  readonly #store: QueueStore<unknown>;
  readonly #onError: (error: unknown) => void;
  #timer: TimerHandle | undefined;
  #underWay: Promise<void> | undefined;
  #mustLook = false;
  #isClosed = false;
  /** The lead of the timestamps at the last look, and the local time of that look. */
  #lastLook: { readonly leadMs: number; readonly localMs: number } | undefined;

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

  /** A lead that has grown tells that the clock may have been set back since the last look. */
  async #lookOnce(): Promise<number | undefined> {
    const localMs = this.#store.clock.localMs();
    const last = this.#lastLook ?? { leadMs: 0, localMs };
    const look = async (edit: QueueEdit) => {
      const hasLeadGrown = edit.leadMs > last.leadMs + limits.leastSetBackMs;
      const sinceLookMs = Math.min(Math.ceil(localMs - last.localMs), limits.maxSleepMs);
      if (hasLeadGrown) await replanSchedules(edit, edit.timeMs - sinceLookMs);
      return { aheadMs: await addOccurrences(edit), leadMs: edit.leadMs };
    };
    const { aheadMs, leadMs } = await this.#store.edit(look, { attempts: 1 });
    this.#lastLook = { leadMs, localMs };
    return aheadMs;
  }

  async #run(): Promise<void> {
    const { clock } = this.#store;
    while (this.#mustLook && !this.#isClosed) {
      this.#mustLook = false;
      this.#timer?.cancel();
      const aheadMs = await this.#lookOnce().catch((error: unknown) => {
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
