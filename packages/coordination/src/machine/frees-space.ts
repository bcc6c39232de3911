import { coordinationpb } from '@flotilla/protocol';
import { checkDepth, mayPut } from './request-check.ts';

/**
 * Whether a command is taken while disks are full: one that deletes keys, ends leases or drops history, and the small ones that may have
 * to come first.
 */
export function freesSpace(payload: Uint8Array): boolean {
  try {
    checkDepth(payload, 'command');
    const { alarm, compact, configure, deleteRange, expire, leaseRevoke, purge, txn } =
      coordinationpb.Command.decode(payload);
    if (txn !== undefined) return !mayPut(txn);
    return (deleteRange ?? compact ?? purge ?? leaseRevoke ?? expire ?? configure ?? alarm) !== undefined;
  } catch {
    return false;
  }
}
