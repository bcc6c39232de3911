import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks';

/** The attempt to which the present code belongs. All workers share it, since before Node 24 each storage in use slows down every promise. */
const attempts = new AsyncLocalStorage<object>();
let runningHandlers = 0;

/** Calls the handlers of one worker. Each call begins in the asynchronous context in which the worker was started, whatever earlier calls did. */
export class HandlerContext {
  readonly #origin = new AsyncResource('FlotillaWorker');

  /** The attempt whose handler has, through any number of calls and awaits, led to the present code. */
  static get current(): object | undefined {
    return attempts.getStore();
  }

  /** Frees the process from the cost of following contexts, if no handler runs. */
  static rest(): void {
    if (runningHandlers === 0) attempts.disable();
  }

  /** A context for one attempt. What a handler sets by `enterWith` stays in it. */
  newScope(): AsyncResource {
    return this.#origin.runInAsyncScope(() => new AsyncResource('FlotillaJob'));
  }

  /** Calls a handler. Each call is followed by one of `leave`. */
  async enter(scope: AsyncResource, attempt: object, handle: () => unknown): Promise<void> {
    runningHandlers += 1;
    await scope.runInAsyncScope(() => attempts.run(attempt, handle));
  }

  /** Takes in that a handler has ended, or that nobody waits for it any longer. */
  leave(): void {
    runningHandlers -= 1;
  }
}
