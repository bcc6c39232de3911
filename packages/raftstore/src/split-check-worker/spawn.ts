import type { TaskWorker, TaskWorkerOptions } from '@flotilla/actor';
import { spawnWorker, type WorkerPlace } from '../spawn-worker.ts';
import type { SplitCheckThreadData } from './entry.ts';
import { SplitCheckHandler } from './handler.ts';
import type { SplitCheckResult, SplitCheckTask } from './message.ts';

/** Where the split-check worker runs. */
export type SplitCheckWorkerPlace = WorkerPlace<SplitCheckThreadData>;

/** A measurement keeps nothing of what it reads, and the buffers of a page stay until the young generation is full. */
const resourceLimits = { maxYoungGenerationSizeMb: 6 };

/** Spawns the worker that measures regions and finds where to split them. */
export function spawnSplitCheckWorker(
  place: SplitCheckWorkerPlace,
  options: TaskWorkerOptions<SplitCheckTask, SplitCheckResult>,
): TaskWorker<SplitCheckTask> {
  const entry = new URL('../../dist/split-check-worker/entry.bundle.js', import.meta.url);
  return spawnWorker(
    place,
    { ...options, resourceLimits },
    entry,
    ({ engine }, guard) => new SplitCheckHandler(guard(engine)),
  );
}
