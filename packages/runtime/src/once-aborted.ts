import { setMaxListeners } from 'node:events';

/**
 * Calls `listener` when the signal aborts; without a signal, never. One signal may end any number of calls: Node takes more than ten
 * listeners for a leak, and would warn. The caller has to remove the listener.
 */
export function onceAborted(signal: AbortSignal | undefined, listener: () => void): void {
  if (signal === undefined) return;
  setMaxListeners(0, signal);
  signal.addEventListener('abort', listener, { once: true });
}

/** The promise's outcome, unless the signal aborts first: then its reason is thrown, and the promise is left to itself. */
export function untilAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => reject(signal.reason);
    if (signal.aborted) onAbort();
    else onceAborted(signal, onAbort);
    promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort));
  });
}
