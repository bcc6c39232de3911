import { serveTaskHandler } from '@flotilla/actor';
import { EngineError, openClassicLevelEngine } from '@flotilla/engine';
import { systemClock } from '@flotilla/runtime';
import { type PushdownResult, type PushdownTask, runPushdownTask } from './pushdown-task.ts';

/** The data that the thread is started with. */
export interface PushdownThreadData {
  readonly kvPath: string;
}

serveTaskHandler<PushdownTask, PushdownResult | undefined, PushdownThreadData>(async ({ kvPath }) => {
  const engine = await openClassicLevelEngine({ path: kvPath, readOnly: true });
  return {
    async handle(task, emit) {
      try {
        const result = await runPushdownTask(engine, task, systemClock);
        const { packed } = result.response;
        emit(result, packed && [packed.buffer]);
      } catch (error) {
        // The store's own thread reads the range again, and so learns of the damage.
        if (!(error instanceof EngineError)) throw error;
        emit(undefined);
      }
    },
    close: () => engine.close(),
  };
});
