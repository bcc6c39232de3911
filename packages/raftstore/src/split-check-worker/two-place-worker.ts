import type { SendOutcome, TaskWorker, TaskWorkerStats } from '@flotilla/actor';
import { joinedStats } from '../joined-stats.ts';
import type { SplitCheckTask } from './message.ts';

/** A measurement that reads less is done before a thread has started. */
const longBytes = 8 * 1024 * 1024;

/** Gives long measurements to a thread, and makes the others in line. They need no order, since a region has one of each mode at most. */
export class TwoPlaceWorker implements TaskWorker<SplitCheckTask> {
  readonly name: string;
  readonly #inline: TaskWorker<SplitCheckTask>;
  readonly #thread: TaskWorker<SplitCheckTask>;

  constructor(inline: TaskWorker<SplitCheckTask>, thread: TaskWorker<SplitCheckTask>) {
    this.name = inline.name;
    this.#inline = inline;
    this.#thread = thread;
  }

  get pending(): number {
    return this.#inline.pending + this.#thread.pending;
  }

  get stats(): TaskWorkerStats {
    return joinedStats(this.#inline.stats, this.#thread.stats);
  }

  schedule(task: SplitCheckTask): SendOutcome {
    const { expectedBytes = 0, growth, isEstimate } = task;
    // An estimate reads only the indexes of tables, unless the region has to be halved.
    const isLong = expectedBytes >= (isEstimate === true ? (growth?.maxBytes ?? Number.POSITIVE_INFINITY) : longBytes);
    return (isLong ? this.#thread : this.#inline).schedule(task);
  }

  async close(): Promise<void> {
    await Promise.all([this.#inline.close(), this.#thread.close()]);
  }
}
