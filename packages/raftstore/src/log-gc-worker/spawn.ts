import { type HandlerLife, spawnInlineWorker, type TaskWorker, type TaskWorkerOptions } from '@flotilla/actor';
import { RaftLogStore } from '@flotilla/engine';
import { type AppliedWrites, LogGcHandler } from './handler.ts';
import type { LogGcResult, LogGcTask } from './message.ts';

/** The log store that the log-GC worker deletes from. */
export interface LogGcWorkerPlace {
  readonly logStore: RaftLogStore;
  readonly applied: AppliedWrites;
  readonly createLife?: (() => HandlerLife) | undefined;
}

/** Spawns the worker that deletes compacted log entries. It runs in the thread of the log's only owner: a deletion is one write. */
export function spawnLogGcWorker(
  { applied, createLife, logStore }: LogGcWorkerPlace,
  options: TaskWorkerOptions<LogGcTask, LogGcResult>,
): TaskWorker<LogGcTask> {
  return spawnInlineWorker({
    ...options,
    createLife,
    createHandler: (guard) => new LogGcHandler(new RaftLogStore(guard(logStore.engine)), applied),
  });
}
