/** The frames that are searched. A handler may call `close` through many functions. */
const maxFrames = 256;
let workers = 0;

/**
 * Calls the handlers of one worker, and tells whether one of them waits for the present code.
 *
 * V8 continues a stack trace along the chain of `await`s, so the function that awaits the handlers has a name of its own. An
 * `AsyncLocalStorage` would slow down every promise of the process on Node 20, and could not tell a call that is awaited from one that is not.
 */
export class HandlerCalls {
  readonly run: (handle: () => unknown) => Promise<void>;
  readonly #name = `worker_${++workers}_handler`;

  constructor() {
    this.run = Object.defineProperty(async (handle: () => unknown) => void (await handle()), 'name', {
      value: this.#name,
    });
  }

  /** Only true behind an `await` of the caller, when those who wait for the caller have had the time to say so. */
  isAwaitedByHandler(): boolean {
    const { stackTraceLimit } = Error;
    // This does not throw where the built-in objects are frozen.
    Reflect.set(Error, 'stackTraceLimit', maxFrames);
    const { stack } = new Error();
    Reflect.set(Error, 'stackTraceLimit', stackTraceLimit);
    return String(stack).includes(this.#name);
  }
}
