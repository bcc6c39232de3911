import type { TaskWorker, TaskWorkerOptions } from '@flotilla/actor';
import { spawnWorker, type WorkerPlace } from '../spawn-worker.ts';
import type { SplitCheckThreadData } from './entry.ts';
import { SplitCheckHandler } from './handler.ts';
import type { SplitCheckResult, SplitCheckTask } from './message.ts';

/** Where the split-check worker runs. */
export type SplitCheckWorkerPlace = WorkerPlace<SplitCheckThreadData>;

/** A measurement keeps nothing of what it reads, and the buffers of a page stay until the young generation is full. */
const resourceLimits = { maxYoungGenerationSizeMb: 6 };

/** The module that the thread runs. */
export function splitCheckEntry(): URL {
  return new URL('../../dist/split-check-worker/entry.bundle.js', import.meta.url);
}

/** Spawns the worker that measures regions and finds where to split them. */
export function spawnSplitCheckWorker(
  place: SplitCheckWorkerPlace,
  options: TaskWorkerOptions<SplitCheckTask, SplitCheckResult>,
): TaskWorker<SplitCheckTask> {
  return spawnWorker(
    place,
    { ...options, resourceLimits },
    splitCheckEntry,
    ({ engine }, guard) => new SplitCheckHandler(guard(engine)),
  );
}
