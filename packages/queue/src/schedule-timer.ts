import type { TimerHandle } from '@flotilla/runtime';
import { TransactionError } from '@flotilla/txn-client';
import type { QueueEdit } from './queue-edit.ts';
import { limits } from './queue-limits.ts';
import type { QueueStore } from './queue-store.ts';
import { addOccurrences, readOccurrences, replanSchedules } from './schedule-records.ts';
import { StallWatch } from './stall-watch.ts';
import type { WorkerReports } from './worker-reports.ts';

type Reports = Pick<WorkerReports<unknown>, 'passedOver' | 'trouble'>;

/**
 * Adds the jobs of a queue's schedules for one worker, also while its slots are busy. It does nothing until it is told of a schedule.
 *
 * All workers reach for the same occurrences, and one gets them. The others stand by: they only look now and then at which occurrence is
 * first, and go to work again once that has stayed the same for a pause, or nothing is due. So one worker goes through a crowd of schedules.
 */
export class ScheduleTimer {
  readonly #store: QueueStore<unknown>;
  readonly #reports: Reports;
  /** Made at the first look, since most queues have no schedule. */
  #stalls: StallWatch | undefined;
  readonly #passedOver = new Map<string, string>();
  /** Set during a pause, with the occurrence that was first before it. */
  #standBy: { readonly first: string | undefined } | undefined;
  #timer: TimerHandle | undefined;
  #underWay: Promise<void> | undefined;
  #mustLook = false;
  #isClosed = false;
  /** The lead of the timestamps at the last look, and the local time of that look. */
  #lastLook: { readonly leadMs: number; readonly localMs: number } | undefined;

  constructor(store: QueueStore<unknown>, reports: Reports) {
    this.#store = store;
    this.#reports = reports;
  }

  /** Takes in that the schedules may have changed, or that one may be due. */
  look(): void {
    if (this.#standBy === undefined) this.#begin();
  }

  /** Resolves when no transaction is under way. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#stalls?.close();
    await this.#underWay;
  }

  #begin(): void {
    if (this.#isClosed) return;
    this.#mustLook = true;
    const report = (error: Error): void => this.#reports.trouble(error);
    this.#stalls ??= new StallWatch(this.#store.runtime.timers, 'add the jobs of schedules', report);
    this.#underWay ??= this.#run();
  }

  /** Resolves with the time after which to look again. A lead that has grown tells that the clock may have been set back since the last look. */
  async #lookOnce(): Promise<number | undefined> {
    const { clock } = this.#store;
    const localMs = clock.localMs();
    const last = this.#lastLook ?? { leadMs: 0, localMs };
    const standBy = this.#standBy;
    let first: string | undefined;
    const look = async (edit: QueueEdit) => {
      edit.onUnreadable = (error) => this.#reports.passedOver(error);
      const hasLeadGrown = edit.leadMs > last.leadMs + limits.leastSetBackMs;
      const sinceLookMs = Math.min(Math.ceil(localMs - last.localMs), limits.maxSleepMs);
      if (hasLeadGrown) await replanSchedules(edit, edit.timeMs - sinceLookMs);
      const { aheadMs, due } = await readOccurrences(edit, this.#passedOver);
      first = due[0];
      const hasRival = standBy !== undefined && first !== undefined && first !== standBy.first;
      if (first !== undefined && !hasRival) await addOccurrences(edit, due, this.#passedOver);
      return { aheadMs: first === undefined ? aheadMs : 0, hasRival, leadMs: edit.leadMs };
    };
    this.#standBy = undefined;
    this.#stalls?.begin();
    try {
      const { aheadMs, hasRival, leadMs } = await this.#store.edit(look, { attempts: 1 });
      this.#lastLook = { leadMs, localMs };
      // A rival that has moved the first occurrence has done the work.
      this.#stalls?.end();
      if (!hasRival) return aheadMs;
    } catch (error) {
      const hasLost = error instanceof TransactionError && (error.isLostRace || error.code === 'lockTimeout');
      if (!hasLost) throw error;
      this.#stalls?.noteLoss(error);
    }
    this.#standBy = { first };
    return limits.standByMs;
  }

  async #run(): Promise<void> {
    const { clock } = this.#store;
    do {
      this.#mustLook = false;
      this.#timer?.cancel();
      const aheadMs = await this.#lookOnce().catch((error: unknown) => {
        this.#stalls?.end();
        if (!this.#isClosed) this.#reports.trouble(error);
        return limits.pollEveryMs;
      });
      if (aheadMs !== undefined && !this.#isClosed)
        this.#timer = clock.at(clock.nextLookMs(aheadMs), () => this.#begin());
    } while (this.#mustLook && this.#standBy === undefined && !this.#isClosed);
    this.#underWay = undefined;
  }
}
