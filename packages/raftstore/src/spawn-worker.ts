import {
  type HandlerLife,
  type InlineWorkerOptions,
  type ResourceGuard,
  spawnInlineWorker,
  spawnThreadWorker,
  type TaskWorker,
  type TaskWorkerOptions,
  type ThreadWorkerOptions,
} from '@flotilla/actor';
import type { Engine } from '@flotilla/engine';

/** Where a worker runs that reads the store's database: on a thread that opens the database too, or in this one. */
export type WorkerPlace<ThreadData extends object, Resources extends object = object> =
  ({ readonly type: 'thread' } & ThreadData) | InlinePlace<Resources>;

type InlinePlace<Resources extends object> = {
  readonly type: 'inline';
  readonly engine: Engine;
  readonly createLife?: (() => HandlerLife) | undefined;
} & Resources;

/** Spawns a worker where `place` says. `entry` returns the module that the thread runs; `createHandler` makes the handler for this one. */
export function spawnWorker<Task, Result, ThreadData extends object, Resources extends object>(
  place: WorkerPlace<ThreadData, Resources>,
  options: TaskWorkerOptions<Task, Result> &
    Pick<ThreadWorkerOptions<Task, Result>, 'resourceLimits' | 'releasesProcess'>,
  entry: () => URL,
  createHandler: (
    place: InlinePlace<Resources>,
    guard: ResourceGuard,
  ) => ReturnType<InlineWorkerOptions<Task, Result>['createHandler']>,
): TaskWorker<Task> {
  if (place.type === 'thread') return spawnThreadWorker({ ...options, entry: entry(), workerData: place });
  const { createLife } = place;
  return spawnInlineWorker({ ...options, createLife, createHandler: (guard) => createHandler(place, guard) });
}
