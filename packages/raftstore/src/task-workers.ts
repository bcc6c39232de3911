import { existsSync } from 'node:fs';
import type { HandlerLife, TaskFailure, TaskWorker } from '@flotilla/actor';
import type { Engine, RaftLogStore } from '@flotilla/engine';
import { assert, type Logger, type Runtime } from '@flotilla/runtime';
import type { AppliedWrites } from './log-gc-worker/handler.ts';
import type { LogGcTask } from './log-gc-worker/message.ts';
import { spawnLogGcWorker } from './log-gc-worker/spawn.ts';
import type { RegionTask, RegionTaskResult } from './region-worker/message.ts';
import { spawnRegionWorker } from './region-worker/spawn.ts';
import { RateLimiter } from './snapshot/rate-limiter.ts';
import type { SnapshotDirectory } from './snapshot/snapshot-directory.ts';
import type { SplitCheckResult, SplitCheckTask } from './split-check-worker/message.ts';
import { type SplitCheckWorkerPlace, spawnSplitCheckWorker, splitCheckEntry } from './split-check-worker/spawn.ts';
import { TwoPlaceWorker } from './split-check-worker/two-place-worker.ts';

/** The dependencies of the task workers of a store. */
export interface TaskWorkersOptions {
  readonly mode: 'inline' | 'thread' | 'lazy';
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly kvEngine: Engine;
  readonly logStore: RaftLogStore;
  readonly applied: AppliedWrites;
  readonly directory: SnapshotDirectory;
  /** The directory's path; `undefined` in memory. */
  readonly directoryPath: string | undefined;
  readonly capacity: number;
  /** A task that takes longer than this is begun again in a new worker, and given up after three attempts. */
  readonly deadlineMs: number;
  /** Bytes of snapshots generated in a second. */
  readonly maxSnapshotBytesPerSecond: number;
  /** How often the log is asked to give space back. */
  readonly logGcIntervalMs: number;
  /** Gives each handler of an inline worker a life of its own. */
  readonly createTaskLife?: ((worker: string) => HandlerLife) | undefined;
  readonly onRegionResult: (result: RegionTaskResult) => void;
  /** Takes each region task that has ended while the worker is open, with the cause if the task was given up. */
  readonly onRegionTaskEnd: (task: RegionTask, failure?: string) => void;
  readonly onSplitCheckResult: (result: SplitCheckResult) => void;
}

/** The workers beside the actors of one store. */
export interface TaskWorkers {
  readonly region: TaskWorker<RegionTask>;
  readonly logGc: TaskWorker<LogGcTask>;
  readonly splitCheck: TaskWorker<SplitCheckTask>;
}

/**
 * A thread takes about 10 MB, and some tens of milliseconds to start. It ends after this long without a task, which is longer than the
 * default interval of split checks, so that a store under steady writes keeps its threads.
 */
const threadIdleMs = 15_000;

/** Spawns the workers; a task that fails for good comes back as a `failed` result, or is logged where nobody waits for it. */
export function spawnTaskWorkers(options: TaskWorkersOptions): TaskWorkers {
  const { mode, runtime, logger, kvEngine, logStore, directory, directoryPath, onRegionResult } = options;
  const { onRegionTaskEnd, onSplitCheckResult } = options;
  const { capacity, deadlineMs, maxSnapshotBytesPerSecond } = options;
  const kvPath = kvEngine.path;
  if (mode === 'thread') {
    assert(
      kvPath !== undefined && directoryPath !== undefined,
      'workers on threads need a kv database and snapshots that have paths',
    );
  }
  const lifeOf = (worker: string) => {
    const { createTaskLife } = options;
    return createTaskLife === undefined ? undefined : () => createTaskLife(worker);
  };
  const onThreads =
    kvPath !== undefined &&
    directoryPath !== undefined &&
    (mode === 'thread' || (mode === 'lazy' && hasThreadModules()));
  const idleMs = onThreads ? threadIdleMs : undefined;
  const shared = { capacity, deadlineMs, idleMs, releasesProcess: mode === 'lazy', timers: runtime.timers, logger };
  const region = spawnRegionWorker(
    onThreads
      ? { type: 'thread', kvPath, snapshotPath: directoryPath, maxSnapshotBytesPerSecond }
      : {
          type: 'inline',
          engine: kvEngine,
          directory,
          limiter: new RateLimiter(runtime, maxSnapshotBytesPerSecond),
          createLife: lifeOf('region'),
        },
    {
      ...shared,
      name: 'region',
      onResult: (result, task) => {
        onRegionTaskEnd(task);
        onRegionResult(result);
      },
      onFailure: ({ task, code, cause }) => {
        const message = Error.isError(cause) ? cause.message : String(cause ?? code);
        if (code !== 'workerClosed') onRegionTaskEnd(task, message);
        onRegionResult({
          type: 'failed',
          regionId: task.regionId,
          task: task.type,
          index: task.type === 'apply' ? task.index : undefined,
          code: codeOf(cause) ?? code,
          message,
        });
      },
    },
  );
  const logGc = spawnLogGcWorker(
    {
      logStore,
      applied: options.applied,
      onThread: onThreads,
      isLazy: mode === 'lazy',
      shrinkIntervalMs: options.logGcIntervalMs,
      createLife: lifeOf('raft-log-gc'),
    },
    {
      ...shared,
      name: 'raft-log-gc',
      onResult: () => {},
      onFailure: ({ task, code, cause }) => {
        // What is left behind is collected with the next compaction, or after the next start.
        if (code === 'workerClosed') return;
        logger.warn('log entries could not be deleted', { regionId: task.regionId, code, error: cause });
      },
    },
  );
  const spawnSplitCheck = (place: SplitCheckWorkerPlace): TaskWorker<SplitCheckTask> =>
    spawnSplitCheckWorker(place, {
      ...shared,
      idleMs: place.type === 'thread' ? idleMs : undefined,
      name: 'split-check',
      onResult: onSplitCheckResult,
      onFailure: (failure) => onSplitCheckResult(failedCheck(failure)),
    });
  const inline = () => spawnSplitCheck({ type: 'inline', engine: kvEngine, createLife: lifeOf('split-check') });
  if (!onThreads) return { region, logGc, splitCheck: inline() };
  const thread = spawnSplitCheck({ type: 'thread', kvPath });
  return { region, logGc, splitCheck: mode === 'lazy' ? new TwoPlaceWorker(inline(), thread) : thread };
}

/** A bundler leaves the modules of all threads behind, or of none. */
function hasThreadModules(): boolean {
  try {
    return existsSync(splitCheckEntry());
  } catch {
    // A bundle in CommonJS has no address.
    return false;
  }
}

function failedCheck({ task: { regionId, mode }, code, cause }: TaskFailure<SplitCheckTask>): SplitCheckResult {
  const message = Error.isError(cause) ? cause.message : String(cause ?? code);
  return { type: 'failed', regionId, mode, code: codeOf(cause) ?? code, message };
}

function codeOf(cause: unknown): string | undefined {
  const code = Error.isError(cause) ? (cause as { code?: unknown }).code : undefined;
  return typeof code === 'string' ? code : undefined;
}
