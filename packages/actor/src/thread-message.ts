import type { PlainError } from './plain-error.ts';

/** A message from a worker's owner to its thread. */
export type ToThread<Task> =
  | { readonly type: 'task'; readonly id: number; readonly task: Task }
  /** Close the handler, after the task that runs. */
  | { readonly type: 'close' };

/** A message from a thread to the worker's owner; `id` is that of the current task. */
export type FromThread<Result> =
  | { readonly type: 'ready' }
  | { readonly type: 'result'; readonly id: number; readonly result: Result }
  | { readonly type: 'done'; readonly id: number }
  | { readonly type: 'failed'; readonly id: number; readonly error: PlainError }
  /** The handler is closed; `error` is what its `close` threw. */
  | { readonly type: 'closed'; readonly error: PlainError | undefined };
