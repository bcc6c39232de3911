import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import {
  type HandlerLife,
  type SendOutcome,
  spawnInlineWorker,
  type TaskWorker,
  type TaskWorkerOptions,
  type TaskWorkerStats,
} from '@flotilla/actor';
import { LogEngine, RaftLogStore } from '@flotilla/engine';
import type { Logger, TimerHandle } from '@flotilla/runtime';
import { joinedStats } from '../joined-stats.ts';
import { type AppliedWrites, LogGcHandler } from './handler.ts';
import type { LogGcResult, LogGcTask } from './message.ts';
import { SegmentThread } from './segment-thread.ts';

/** The log store that the log-GC worker deletes from. */
export interface LogGcWorkerPlace {
  readonly logStore: RaftLogStore;
  readonly applied: AppliedWrites;
  /** Whether a thread prepares and removes the log's segment files. */
  readonly onThread?: boolean | undefined;
  /** Whether the removal of a file does not start that thread, which would cost a short run more than the removal. */
  readonly isLazy?: boolean | undefined;
  /** How often the log is asked to give space back; by default never. */
  readonly shrinkIntervalMs?: number | undefined;
  readonly createLife?: (() => HandlerLife) | undefined;
}

/** Spawns the worker that deletes compacted log entries and reclaims their space. */
export function spawnLogGcWorker(
  place: LogGcWorkerPlace,
  options: TaskWorkerOptions<LogGcTask, LogGcResult>,
): TaskWorker<LogGcTask> {
  return new LogGcWorker(place, options);
}

/**
 * A deletion of entries is one small record, which only the log's owner can write, in the store's thread. The work on whole files
 * that follows from it is the thread's: it removes retired segments, or fills them with zeros for their next use.
 */
class LogGcWorker implements TaskWorker<LogGcTask> {
  readonly name: string;
  readonly #deletions: TaskWorker<LogGcTask>;
  readonly #log: LogEngine | undefined;
  readonly #thread: SegmentThread | undefined;
  readonly #timer: TimerHandle | undefined;
  readonly #closing = new AbortController();
  #shrinking: Promise<void> | undefined;

  constructor(place: LogGcWorkerPlace, options: TaskWorkerOptions<LogGcTask, LogGcResult>) {
    const { applied, createLife, isLazy, logStore, onThread, shrinkIntervalMs } = place;
    const { engine } = logStore;
    this.name = options.name;
    this.#deletions = spawnInlineWorker({
      ...options,
      idleMs: undefined,
      createLife,
      createHandler: (guard) => new LogGcHandler(new RaftLogStore(guard(engine)), applied),
    });
    if (!(engine instanceof LogEngine)) return;
    this.#log = engine;
    if (shrinkIntervalMs !== undefined) {
      this.#timer = options.timers.every(shrinkIntervalMs, () => this.#shrink(engine, options.logger));
    }
    if (onThread !== true || engine.path === undefined) return;
    const { path } = engine;
    const thread = new SegmentThread(path, options);
    this.#thread = thread;
    engine.useSegmentWorker(async (task) => {
      if (isLazy !== true || task.type !== 'remove' || thread.stats.threadId !== undefined) return thread.perform(task);
      await rm(join(path, task.name), { force: true });
      return 0;
    });
  }

  get pending(): number {
    return this.stats.pending;
  }

  get stats(): TaskWorkerStats {
    const own = this.#deletions.stats;
    return this.#thread === undefined ? own : joinedStats(own, this.#thread.stats);
  }

  schedule(task: LogGcTask): SendOutcome {
    return this.#deletions.schedule(task);
  }

  async close(): Promise<void> {
    this.#timer?.cancel();
    this.#closing.abort();
    this.#log?.useSegmentWorker(undefined);
    await Promise.all([this.#deletions.close(), this.#thread?.close(), this.#shrinking]);
  }

  #shrink(log: LogEngine, logger: Logger): void {
    this.#shrinking ??= log
      .shrink(this.#closing.signal)
      .catch((error: unknown) => logger.warn('the raft log could not give space back', { error }))
      .finally(() => {
        this.#shrinking = undefined;
      });
  }
}
