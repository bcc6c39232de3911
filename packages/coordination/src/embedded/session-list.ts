import { Deadline, type Runtime, runBounded } from '@flotilla/runtime';
import type { CallOptions, CoordinationBackend } from '../backend/coordination-backend.ts';

/** The leases that only the process of a directory keeps alive. The list outlasts that process. */
export interface SessionList {
  /** The leases of earlier processes, which are dead. */
  readonly former: readonly bigint[];
  /** Returns false if the lease is listed already. */
  add(leaseId: bigint): boolean;
  delete(leaseId: bigint): void;
}

const revocationsAtOnce = 256;

/** Ends the leases of dead processes, over a backend that keeps `list`. Never rejects: a lease that is left ends with its ttl. */
export async function revokeFormerSessions(
  backend: CoordinationBackend,
  list: SessionList,
  runtime: Runtime,
  limits: CallOptions,
): Promise<void> {
  using deadline = new Deadline(runtime, limits);
  const { signal } = deadline;
  await runBounded(list.former, revocationsAtOnce, (leaseId) =>
    backend.revokeLease(leaseId, { signal }).catch(() => {}),
  );
}
