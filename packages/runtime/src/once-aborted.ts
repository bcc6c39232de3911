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
