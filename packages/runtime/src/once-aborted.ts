import { setMaxListeners } from 'node:events';

/** Whether an option `signal` is absent or can be listened to. The signal need not be Node's own. */
export function isUsableSignal(signal: AbortSignal | undefined): boolean {
  return signal === undefined || typeof signal?.addEventListener === 'function';
}

/**
 * Calls `listener` when the signal aborts; without a signal, never. One signal may end any number of calls: Node takes more than ten
 * listeners for a leak, and would warn. The caller has to remove the listener.
 */
export function onceAborted(signal: AbortSignal | undefined, listener: () => void): void {
  if (signal === undefined) return;
  if (isOfNode(signal)) setMaxListeners(0, signal);
  signal.addEventListener('abort', listener, { once: true });
}

/** Node refuses the signal of a polyfill or a DOM in `setMaxListeners`. It marks the classes of its own targets with this symbol. */
function isOfNode(signal: AbortSignal): boolean {
  return Symbol.for('nodejs.event_target') in Object(signal.constructor);
}

const joined = new WeakMap<AbortSignal, { readonly listeners: Set<() => void>; readonly callAll: () => void }>();

/**
 * As `onceAborted`, for a signal that thousands may share: Node passes all listeners of a signal to add or remove one. The returned function
 * removes the listener.
 */
export function joinAbort(signal: AbortSignal, listener: () => void): () => void {
  const listeners = joined.get(signal)?.listeners ?? new Set();
  const callAll =
    joined.get(signal)?.callAll ??
    ((): void => {
      for (const each of listeners) each();
    });
  if (listeners.size === 0) {
    joined.set(signal, { listeners, callAll });
    onceAborted(signal, callAll);
  }
  listeners.add(listener);
  return () => {
    if (listeners.delete(listener) && listeners.size === 0) signal.removeEventListener('abort', callAll);
  };
}

/** Calls `listener` once the signal has aborted, at once if it has already. The returned function removes the listener. */
export function whenAborted(signal: AbortSignal | undefined, listener: () => void): () => void {
  if (signal?.aborted === true) listener();
  else onceAborted(signal, listener);
  return () => signal?.removeEventListener('abort', listener);
}

/**
 * The promise's outcome, unless the signal aborts first: then its reason is thrown, or what `errorOf` makes of the reason, and the
 * promise is left to itself. Leaves no listener on the signal.
 */
export function untilAborted<T>(
  promise: Promise<T>,
  signal: AbortSignal | undefined,
  errorOf?: (reason: unknown) => unknown,
): Promise<T> {
  if (signal === undefined) return promise;
  return new Promise((resolve, reject) => {
    const unlisten = whenAborted(signal, () => reject(errorOf === undefined ? signal.reason : errorOf(signal.reason)));
    promise.then(resolve, reject).finally(unlisten);
  });
}

/** Resolves with the first of the signals to abort, and then leaves no listener on the others. */
export function firstAborted(...signals: readonly AbortSignal[]): Promise<AbortSignal> {
  const unlisten: (() => void)[] = [];
  return new Promise<AbortSignal>((resolve) => {
    for (const signal of signals) unlisten.push(whenAborted(signal, () => resolve(signal)));
  }).finally(() => {
    for (const remove of unlisten) remove();
  });
}
