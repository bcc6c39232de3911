import type { TaskWorkerStats } from '@flotilla/actor';

/** The stats of a worker that does some of its tasks in line, and the others on a thread. */
export function joinedStats(inline: TaskWorkerStats, thread: TaskWorkerStats): TaskWorkerStats {
  return {
    ...thread,
    done: inline.done + thread.done,
    failed: inline.failed + thread.failed,
    retried: inline.retried + thread.retried,
    replaced: inline.replaced + thread.replaced,
    pending: inline.pending + thread.pending,
    isRunning: inline.isRunning || thread.isRunning,
  };
}
