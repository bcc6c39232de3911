import { machineRange } from '@flotilla/coordination/machine';
import { isKeyInRegion, type KeyRange } from '@flotilla/region';
import { transactionKeyEnd, transactionKeyStart } from '@flotilla/txn-format';

const open = new Uint8Array(0);

/**
 * The keys that have no versions and belong to no state machine: those of `db.put`, and those that TinyKV's calls and clients with another
 * key prefix write. The first gap holds the records of the archive and of a restore.
 */
export const rawRanges: readonly KeyRange[] = [
  { startKey: open, endKey: Buffer.from('b ') },
  { startKey: Buffer.from('b!'), endKey: machineRange.start },
  { startKey: machineRange.end, endKey: transactionKeyStart },
  { startKey: transactionKeyEnd, endKey: open },
];

/** The column families in which calls can write such keys. */
export const rawFamilies = ['default', 'write', 'lock'] as const;

/** Whether a key of the cluster lies in `rawRanges`. */
export function isRawKey(key: Uint8Array): boolean {
  return rawRanges.some((range) => isKeyInRegion(key, range));
}
