import { processClock, type Runtime } from '@flotilla/runtime';
import type { CoordinationBackend } from '../../backend/coordination-backend.ts';
import { LeaseRenewer } from './handler.ts';
import type { RenewerEvent } from './message.ts';
import type { Renewer } from './renewer.ts';
import { ThreadRenewer } from './thread-renewer.ts';

/** A renewer in this thread, over the backend that is here. */
export function spawnInlineRenewer(
  backend: CoordinationBackend,
  runtime: Runtime,
  onEvent: (event: RenewerEvent) => void,
): Renewer {
  const renewer = new LeaseRenewer({ backend, runtime, emit: onEvent });
  return { clock: runtime.clock, send: (message) => renewer.handle(message) };
}

/**
 * A renewer on a thread, which opens the backend again for itself, so that no work of this thread keeps it from renewing. If threads keep
 * failing, renewals go on in this thread, and the log says so.
 */
export function spawnThreadRenewer(
  backend: CoordinationBackend,
  runtime: Runtime,
  onEvent: (event: RenewerEvent) => void,
): Renewer {
  const here = { ...runtime, clock: processClock };
  const spawnInline = (onInlineEvent: typeof onEvent): Renewer => spawnInlineRenewer(backend, here, onInlineEvent);
  return new ThreadRenewer(() => backend.location, runtime, onEvent, spawnInline);
}
