import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks';

/** The attempt to which the present code belongs. */
const attempts = new AsyncLocalStorage<object>();

/** Calls the handlers of one worker. Each call begins in the asynchronous context in which the worker was started, whatever earlier calls did. */
export class HandlerContext {
  readonly #origin = new AsyncResource('FlotillaWorker');

  /** The attempt whose handler has, through any number of calls and awaits, led to the present code. */
  static get current(): object | undefined {
    return attempts.getStore();
  }

  /** A context for one attempt. What a handler sets by `enterWith` stays in it. */
  newScope(): AsyncResource {
    return this.#origin.runInAsyncScope(() => new AsyncResource('FlotillaJob'));
  }

  /** Calls a handler. */
  async enter(scope: AsyncResource, attempt: object, handle: () => unknown): Promise<void> {
    await scope.runInAsyncScope(() => attempts.run(attempt, handle));
  }
}
