import { CloseWaits, type Runtime } from '@flotilla/runtime';
import type { CoordinationBackend } from '../backend/coordination-backend.ts';
import type { Session } from './session.ts';

/** What the sessions over one backend share, whoever has opened them. */
export interface BackendSessions {
  readonly waits: CloseWaits;
  /** The sessions that are kept alive, or whose leases are being revoked. */
  readonly unrevoked: Set<Session>;
  /** Aborted by the coordinator when it closes the backend. */
  readonly closed: AbortController;
}

const byBackend = new WeakMap<CoordinationBackend, BackendSessions>();

/** The first call for a backend decides on its `waits`. */
export function sessionsOf(backend: CoordinationBackend, runtime: Runtime, waits?: CloseWaits): BackendSessions {
  return byBackend.getOrInsertComputed(backend, () => ({
    waits: waits ?? new CloseWaits(runtime),
    unrevoked: new Set(),
    closed: new AbortController(),
  }));
}
