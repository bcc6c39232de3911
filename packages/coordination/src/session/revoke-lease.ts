import { poll, type Runtime, retryPolicies } from '@flotilla/runtime';
import { BackendError, isPassing } from '../backend/backend-error.ts';
import type { CoordinationBackend } from '../backend/coordination-backend.ts';
import { coordinationErrorOf } from '../coordination-error.ts';
import { sessionsOf } from './backend-sessions.ts';

/** The longest that one attempt may take. */
const attemptMs = 1_000;

/**
 * Revokes a lease, and tries again while no server answers. `leftMs` tells when the lease will have run out by itself, which ends the tries.
 *
 * @throws {ClosedError} when the backend is closed, unless by its coordinator.
 */
export function revokeLease(
  backend: CoordinationBackend,
  leaseId: bigint,
  runtime: Runtime,
  leftMs: () => number,
): Promise<void> {
  const { closed, waits } = sessionsOf(backend, runtime);
  const plan = { policy: retryPolicies.call, timeoutMs: leftMs(), signal: closed.signal };
  const revoking = poll(runtime, plan, async () => {
    const timeoutMs = Math.min(leftMs(), attemptMs);
    if (timeoutMs <= 0) return true;
    try {
      await backend.revokeLease(leaseId, { timeoutMs });
      waits.noteAnswer();
      return true;
    } catch (error) {
      if (!(error instanceof BackendError)) throw error;
      if (error.code === 'closed') throw coordinationErrorOf(error, 'closing a session');
      if (!isPassing(error)) waits.noteAnswer();
      return error.code === 'leaseNotFound';
    }
  });
  waits.follow(revoking);
  return revoking.then(
    () => {},
    (error: unknown) => {
      // The coordinator that has closed the backend has said what it leaves.
      if (!closed.signal.aborted) throw error;
    },
  );
}
