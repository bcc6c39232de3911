import { retry } from '@flotilla/runtime';
import type { Task } from './progress.ts';
import type { SessionParts } from './session-parts.ts';

/** How a step is repeated. */
export interface Persistence {
  readonly pauses?: typeof shortPauses;
  /** Tells the failures that no further attempt mends. */
  readonly isFatal?: (error: unknown) => boolean;
}

const shortPauses = { backoffInitialMs: 200, backoffMaxMs: 2_000 };

/** Repeats a step of a task until it succeeds, and tells the session's progress of each outcome. Rejects at a fatal failure, and at the end of the session. */
export async function persist<Result>(
  { progress, runtime, signal }: Pick<SessionParts, 'progress' | 'runtime' | 'signal'>,
  task: Task,
  step: () => Promise<Result>,
  { isFatal, pauses = shortPauses }: Persistence = {},
): Promise<Result> {
  const mayRetry = (error: unknown): boolean => {
    signal.throwIfAborted();
    if (isFatal?.(error) === true) return false;
    progress.fail(task, error);
    return true;
  };
  const result = await retry(runtime, { policy: pauses, signal, mayRetry }, () => step());
  progress.succeed(task);
  return result;
}
