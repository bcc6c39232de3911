// @ts-check
// Decides when each job runs. The lanes are:
//
//   certain      needs no cluster and cannot fail by chance. These jobs come first, and a failure ends the run at once.
//   alone        replaces built files or measures rates. Nothing runs beside such a job.
//   quiet        judges how soon a cluster serves. Only the background runs beside such a job.
//   cluster      runs real nodes by the real clock. At most one such job runs for each core, so that none starves by accident.
//   shared       every other test. One such job runs beside the clusters, and more as the other lanes run out of jobs.
//   background   plays simulated time at a low priority, since waiting for a core does it no harm.
//
// The quiet jobs come before the clusters, while the background still has work for the cores that they leave idle.
/** @import { Lane } from './terms.ts' */
import { setMaxListeners } from 'node:events';

/**
 * Runs the tasks of each lane in their order. Resolves with whether the certain ones have passed.
 * @template {{ readonly job: { readonly lane: Lane } }} Task
 * @param {readonly Task[]} tasks
 * @param {number} cores
 * @param {(task: Task, stop: AbortSignal) => Promise<boolean>} run Resolves with whether nothing has failed.
 * @param {AbortSignal} stop
 */
export async function playLanes(tasks, cores, run, stop) {
  const waiting = new Set(tasks);
  const doom = new AbortController();
  const end = AbortSignal.any([stop, doom.signal]);
  setMaxListeners(0, end);
  /** @param {Lane} lane */
  const drain = async (lane) => {
    for (const task of waiting) {
      if (end.aborted) return;
      if (task.job.lane !== lane) continue;
      waiting.delete(task);
      if (!(await run(task, end)) && lane === 'certain') doom.abort();
    }
  };
  /** @param {(core: number) => Promise<void>} work */
  const onEachCore = (work) => Promise.all(Array.from({ length: cores }, (_, core) => work(core)));

  await onEachCore(() => drain('certain'));
  await drain('alone');
  const quiet = drain('quiet');
  await Promise.all([
    onEachCore(async () => {
      await quiet;
      await drain('cluster');
      await drain('shared');
    }),
    quiet.then(() => drain('shared')),
    onEachCore(async (core) => {
      await drain('background');
      await quiet;
      // So at most two jobs of the normal priority share a core.
      if (core > 0) await drain('shared');
    }),
  ]);
  return !doom.signal.aborted;
}
