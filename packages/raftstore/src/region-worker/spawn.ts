import type { TaskWorker, TaskWorkerOptions } from '@flotilla/actor';
import type { RateLimiter } from '../snapshot/rate-limiter.ts';
import type { SnapshotDirectory } from '../snapshot/snapshot-directory.ts';
import { spawnWorker, type WorkerPlace } from '../spawn-worker.ts';
import type { RegionThreadData } from './entry.ts';
import { RegionTaskHandler } from './handler.ts';
import type { RegionTask, RegionTaskResult } from './message.ts';

/** Where the region worker runs, and with which snapshots. */
export type RegionWorkerPlace = WorkerPlace<
  RegionThreadData,
  { readonly directory: SnapshotDirectory; readonly limiter: RateLimiter }
>;

/** Spawns the worker that makes, applies and removes regions' data. */
export function spawnRegionWorker(
  place: RegionWorkerPlace,
  options: TaskWorkerOptions<RegionTask, RegionTaskResult>,
): TaskWorker<RegionTask> {
  const entry = () => new URL('../../dist/region-worker/entry.bundle.js', import.meta.url);
  return spawnWorker(place, options, entry, ({ directory, engine, limiter }, guard) => {
    return new RegionTaskHandler(guard(engine), guard(directory), limiter);
  });
}
