import type { RecordStore, RecordTarget, StoredRecord } from './record-store.ts';
import { RegisteredElsewhereError } from './registry-error.ts';
import { HealthStatus, type ServiceInfo } from './service-info.ts';

/** An attempt to own the record of an instance. */
export interface Acquisition {
  readonly target: RecordTarget;
  /** The instance to write. */
  readonly info: ServiceInfo;
  /** The lease to attach the record to. */
  readonly leaseId: bigint;
  /** Whether a lease is, or was, this registration's own. */
  readonly isOwn: (leaseId: bigint) => boolean;
  /** The policy for the record of another process: replace it, refuse with an error, or give way to it. */
  readonly onForeign: 'takeOver' | 'refuse' | 'giveWay';
}

/** How an attempt ended. */
export type AcquisitionResult =
  /** `revision` is one at which the record stood; `isWritten` tells whether it had to be written for that. */
  | { readonly type: 'acquired'; readonly info: ServiceInfo; readonly revision: bigint; readonly isWritten: boolean }
  | { readonly type: 'superseded' }
  | { readonly type: 'deregistered' };

/** The most attempts while others write too. */
const maxAttempts = 64;

/**
 * Attaches the record of an instance to the caller's lease. The lease identifies the owner of a record: a process that comes back after a
 * loss finds its own old record, none, or that of another process.
 *
 * Maintenance survives a change of owner, and by its mark also the end of the record.
 *
 * @throws {RegisteredElsewhereError} with code `conflict` when it is another's and `onForeign` is `refuse`.
 * @throws {BackendError}
 */
export async function acquireRecord(store: RecordStore, acquisition: Acquisition): Promise<AcquisitionResult> {
  const { target, leaseId, isOwn, onForeign } = acquisition;
  for (let attempt = 0; attempt < maxAttempts; attempt += 1) {
    const reads = [store.read(target), store.readMaintenance(target)] as const;
    const [{ stored, revision: readRevision }, markedAt] = await Promise.all(reads);
    const record = stored?.record;
    if (stored !== undefined && isOwn(stored.leaseId)) {
      if (record?.isLeaving === true) return { type: 'deregistered' };
      if (stored.leaseId === leaseId && record !== undefined) {
        return { type: 'acquired', info: record.info, revision: readRevision, isWritten: false };
      }
    } else if (isForeign(stored)) {
      if (onForeign === 'giveWay') return { type: 'superseded' };
      if (onForeign === 'refuse') {
        throw new RegisteredElsewhereError(target.name, target.instanceId, record?.info.address);
      }
    }
    const info = infoToWrite(acquisition, stored, markedAt > 0n);
    const revision = await store.acquire(target, { stored, markedAt }, { info, isLeaving: false }, leaseId);
    if (revision !== undefined) return { type: 'acquired', info, revision, isWritten: true };
  }
  throw new RegisteredElsewhereError(target.name, target.instanceId, undefined);
}

/**
 * Whether another process owns a record. A record without a lease has no owner, or it would stay for ever; nor has a record that is marked
 * as leaving.
 */
function isForeign(stored: StoredRecord | undefined): boolean {
  return stored !== undefined && stored.leaseId !== 0n && stored.record?.isLeaving !== true;
}

function infoToWrite({ info, isOwn }: Acquisition, stored: StoredRecord | undefined, isMarked: boolean): ServiceInfo {
  const before = stored?.record?.info;
  if (stored !== undefined && before !== undefined && isOwn(stored.leaseId))
    return { ...before, lastHeartbeat: info.lastHeartbeat };
  return isMarked || before?.health === HealthStatus.Maintenance ? { ...info, health: HealthStatus.Maintenance } : info;
}
