import type { TaskHandler } from '@flotilla/actor';
import type { RaftLogStore } from '@flotilla/engine';
import type { LogGcResult, LogGcTask } from './message.ts';

/** The batches of applied entries that are on their way to the kv database. */
export interface AppliedWrites {
  written(): Promise<void>;
}

/** Deletes log entries that nobody needs. */
export class LogGcHandler implements TaskHandler<LogGcTask, LogGcResult> {
  readonly #logStore: RaftLogStore;
  readonly #applied: AppliedWrites;

  constructor(logStore: RaftLogStore, applied: AppliedWrites) {
    this.#applied = applied;
    this.#logStore = logStore;
  }

  async handle(task: LogGcTask, emit: (result: LogGcResult) => void): Promise<void> {
    const { regionId, startIndex, endIndex } = task;
    // Until the compaction is durable, a start would apply these entries again.
    await this.#applied.written();
    const collected = await this.#logStore.deleteRange(regionId, startIndex, endIndex);
    emit({ regionId, endIndex, collected });
  }
}
