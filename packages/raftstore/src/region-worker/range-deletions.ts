import { intersectionOf, type KeyRange } from '@flotilla/region';
import { assert, type Logger } from '@flotilla/runtime';
import { gapsBetween } from '../unowned-data.ts';
import type { RegionTask } from './message.ts';

/** The longest wait before a deletion is tried again, in calls of `retry`. It is an hour by default. */
const longestWait = 360;

interface Deletion {
  readonly regionId: number;
  /** The parts of the range that no snapshot has taken since the deletion was asked for. */
  ranges: readonly KeyRange[];
  readonly failures: number;
}

/**
 * Gives the region worker its tasks, and repeats the deletions that the worker has refused or given up.
 *
 * Invariant: data enter a range that no region owns only by an `apply` task, and the worker keeps order. So a repeated deletion is safe
 * if it spares the range of every `apply` task that was queued after the first attempt. That task deletes the old data there itself.
 */
export class RangeDeletions {
  readonly #schedule: (task: RegionTask) => boolean;
  readonly #logger: Logger;
  readonly #queued = new Map<RegionTask, Deletion>();
  /** The deletions that have failed, each with the calls of `retry` that it still waits for. */
  readonly #waiting = new Map<Deletion, number>();

  /** `schedule` queues a task, and says whether the worker has accepted the task. */
  constructor(schedule: (task: RegionTask) => boolean, logger: Logger) {
    this.#schedule = schedule;
    this.#logger = logger;
  }

  /** Deletes the data of a range that no region of this store owns any more. */
  delete(regionId: number, { startKey, endKey }: KeyRange): void {
    this.#attempt(regionId, { startKey, endKey }, 0);
  }

  /** Queues a task that is no deletion, and says whether the worker has accepted the task. */
  schedule(task: Exclude<RegionTask, { type: 'destroy' }>): boolean {
    if (!this.#schedule(task)) return false;
    if (task.type !== 'apply') return true;
    const outside = gapsBetween([task.region]);
    for (const deletion of [...this.#queued.values(), ...this.#waiting.keys()]) {
      deletion.ranges = deletion.ranges.flatMap((range) => outside.flatMap((gap) => intersectionOf(range, gap) ?? []));
    }
    return true;
  }

  /** Takes the end of a task. `failure` says why the worker has given the task up. */
  settle(task: RegionTask, failure?: string): void {
    if (task.type !== 'destroy') return;
    const deletion = this.#queued.get(task);
    assert(deletion !== undefined, 'every deletion is queued here, and ends once', { regionId: task.regionId });
    this.#queued.delete(task);
    if (failure !== undefined) this.#postpone(deletion, failure);
  }

  /** Queues the deletions whose wait is over, which doubles with each failure. `isOwned` says whether a region has a part of a range. */
  retry(isOwned: (range: KeyRange) => boolean): void {
    for (const [deletion, calls] of [...this.#waiting]) {
      if (calls > 1) {
        this.#waiting.set(deletion, calls - 1);
        continue;
      }
      this.#waiting.delete(deletion);
      const { failures, ranges, regionId } = deletion;
      assert(!ranges.some(isOwned), 'a repeated deletion spares the ranges that regions own', { regionId });
      for (const range of ranges) this.#attempt(regionId, range, failures + 1);
    }
  }

  #attempt(regionId: number, range: KeyRange, failures: number): void {
    const task = { type: 'destroy', regionId, ...range } as const;
    const deletion = { regionId, ranges: [range], failures };
    if (this.#schedule(task)) this.#queued.set(task, deletion);
    else this.#postpone(deletion, 'the region worker has not accepted the task');
  }

  #postpone(deletion: Deletion, reason: string): void {
    const { failures, regionId } = deletion;
    this.#logger.warn('data that no replica owns could not be deleted; the store will try again', { regionId, reason });
    this.#waiting.set(deletion, Math.min(2 ** failures, longestWait));
  }
}
