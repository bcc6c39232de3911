import { poll, type Runtime, retryPolicies } from '@flotilla/runtime';
import { BackendError } from '../backend/backend-error.ts';
import type { CoordinationBackend } from '../backend/coordination-backend.ts';
import { coordinationErrorOf } from '../coordination-error.ts';

/** The longest that one attempt may take. */
const attemptMs = 1_000;

/**
 * Revokes a lease, and tries again while no server answers. `leftMs` tells when the lease will have run out by itself, which ends the tries.
 *
 * @throws {ClosedError} when the backend is closed.
 */
export async function revokeLease(
  backend: CoordinationBackend,
  leaseId: bigint,
  runtime: Pick<Runtime, 'clock' | 'timers'>,
  leftMs: () => number,
): Promise<void> {
  await poll(runtime, { policy: retryPolicies.call, timeoutMs: leftMs() }, async () => {
    const timeoutMs = Math.min(leftMs(), attemptMs);
    try {
      if (timeoutMs > 0) await backend.revokeLease(leaseId, { timeoutMs });
      return true;
    } catch (error) {
      if (!(error instanceof BackendError)) throw error;
      if (error.code === 'closed') throw coordinationErrorOf(error, 'closing a session');
      return error.code === 'leaseNotFound';
    }
  });
}
