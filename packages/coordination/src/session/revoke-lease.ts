import { backoffMs, type Timers } from '@flotilla/runtime';
import { BackendError } from '../backend/backend-error.ts';
import type { CoordinationBackend } from '../backend/coordination-backend.ts';
import { coordinationErrorOf } from '../coordination-error.ts';

/** The wait before a failed revocation is tried again, at first; it doubles up to the longest. */
const retryBounds = { backoffInitialMs: 50, backoffMaxMs: 1_000 };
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
  timers: Timers,
  leftMs: () => number,
): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    const timeoutMs = Math.min(leftMs(), attemptMs);
    if (timeoutMs <= 0) return;
    try {
      await backend.revokeLease(leaseId, { timeoutMs });
      return;
    } catch (error) {
      if (!(error instanceof BackendError)) throw error;
      if (error.code === 'leaseNotFound') return;
      if (error.code === 'closed') throw coordinationErrorOf(error, 'closing a session');
    }
    await timers.sleep(backoffMs(attempt, retryBounds));
  }
}
