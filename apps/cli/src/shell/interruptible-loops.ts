// At Ctrl-C, Node's REPL stops waiting for a statement, but the statement runs on. So the loops over the database's iterables are made to
// throw. A loop that merely ended would let the rest of its statement run as if all items had been read.
import { AsyncLocalStorage } from 'node:async_hooks';
import { untilAborted } from '@flotilla/runtime';

/** The methods that return an iterable, or a handle that has such methods. */
const followedMethods = ['changes', 'watch', 'scan', 'keys', 'list', 'collection', 'by', 'queue'];

/** Whether `for await` can read the value. */
export function isAsyncIterable(value: unknown): value is AsyncIterable<unknown> {
  return typeof value === 'object' && value !== null && Symbol.asyncIterator in value;
}

/** Lets Ctrl-C stop the `for await` loops of the statement that the prompt waits for. Loops that earlier statements left running go on. */
export class InterruptibleLoops {
  readonly #statement = new AsyncLocalStorage<AbortSignal>();
  readonly #followed = new WeakSet<object>();
  #running: AbortController | undefined;

  /** The handles are changed in place, since the library would not recognise a proxy that it is given back. */
  follow(handle: unknown): void {
    if (typeof handle !== 'object' || handle === null || this.#followed.has(handle)) return;
    this.#followed.add(handle);
    if (isAsyncIterable(handle)) {
      const iterate = handle[Symbol.asyncIterator].bind(handle);
      replaceMethod(handle, Symbol.asyncIterator, () => interruptible(iterate(), this.#statement.getStore()));
      return;
    }
    for (const name of followedMethods) {
      const method: unknown = Reflect.get(handle, name);
      if (typeof method !== 'function') continue;
      replaceMethod(handle, name, (...args) => {
        const result: unknown = method.apply(handle, args);
        this.follow(result);
        return result;
      });
    }
  }

  /** Runs a statement, which calls `end` when the prompt no longer waits for it. */
  run(statement: (end: () => void) => void): void {
    const running = new AbortController();
    this.#running = running;
    this.#statement.run(running.signal, statement, () => {
      if (this.#running === running) this.#running = undefined;
    });
  }

  interrupt(): void {
    this.#running?.abort(new Error('the loop was interrupted'));
  }
}

function replaceMethod(handle: object, name: PropertyKey, value: (...args: unknown[]) => unknown): void {
  Reflect.defineProperty(handle, name, { value, configurable: true, writable: true });
}

function interruptible(items: AsyncIterator<unknown>, signal: AbortSignal | undefined): AsyncIterator<unknown> {
  if (signal === undefined) return items;
  const close = async (): Promise<IteratorResult<unknown>> =>
    (await items.return?.()) ?? { done: true, value: undefined };
  const interruptibleItems: AsyncIterableIterator<unknown> = {
    [Symbol.asyncIterator]: () => interruptibleItems,
    async next() {
      try {
        signal.throwIfAborted();
        return await untilAborted(items.next(), signal);
      } catch (error) {
        // `for await` does not close an iterator that throws.
        if (signal.aborted) close().catch(() => {});
        throw error;
      }
    },
    return: close,
  };
  return interruptibleItems;
}
