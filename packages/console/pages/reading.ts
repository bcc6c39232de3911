import type { RequestError } from './request.ts';

/**
 * What a view knows about the answer to its present question. It is `loading` or `failed` while it has no value, and `fresh` or `stale`
 * once it has one. The answer to an earlier question is never its value.
 */
export interface Reading<Value> {
  readonly state: 'loading' | 'fresh' | 'stale' | 'failed';
  readonly value: Value | undefined;
  /** Why the view has failed or is stale. A stale view without an error waits for a newer answer. */
  readonly error: RequestError | undefined;
  /** When the value was last known to be right. */
  readonly atMs: number;
}

/** Derives the state. `isBehind` says that a newer answer is overdue. */
export function readingOf<Value>(facts: Omit<Reading<Value>, 'state'>, isBehind: boolean): Reading<Value> {
  if (facts.value === undefined) return { ...facts, state: facts.error === undefined ? 'loading' : 'failed' };
  return { ...facts, state: facts.error === undefined && !isBehind ? 'fresh' : 'stale' };
}
