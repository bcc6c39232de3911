// A backup has the layout before format 5, whatever the cluster's own is. So every version's command writes a correct file, every version
// restores it, and the restored cluster converts the keys as after an upgrade.
import type { KeyValue, StoredFamily } from '@flotilla/engine';
import { isEntryKey, transactionalKeyLength } from '@flotilla/region';
import { expiryOf, isVersionKey, type KeyCommit, versionKeyOf } from '@flotilla/txn-format';
import { encodeMark, isMarkKey, markKeyOf } from './expiry-mark.ts';
import { decodeHead, encodeHead, isHead } from './head-record.ts';
import { maxInlineValueBytes } from './key-records.ts';
import { encodeWrite } from './write-record.ts';

/** Records of one column family, under their keys of the cluster. */
export interface FamilyRecords {
  readonly family: StoredFamily;
  readonly pairs: readonly KeyValue[];
}

/** The records as a backup has them: each head as a pointer, all versions in the write family, and no saved tombstone runs. */
export function toBackupLayout(records: FamilyRecords): FamilyRecords {
  const { family, pairs } = records;
  if (family === 'history') return { family: 'write', pairs: pairs.filter(({ key }) => isVersionKey(key)) };
  return family === 'write' ? { family, pairs: pairs.flatMap(withPointer) } : records;
}

/** Gives `add` the records that a backup has of a key whose only version is a put. */
export function recordsOfPut(
  clusterKey: Uint8Array,
  { commit, key, start, value }: KeyCommit & { readonly value: Uint8Array },
  add: (family: StoredFamily, key: Uint8Array, value: Uint8Array) => void,
): void {
  const inline = value.length <= maxInlineValueBytes ? value : undefined;
  const write = encodeWrite({ kind: 'put', start, hidesRollback: false, previous: 0n, value: inline });
  add('write', clusterKey, encodeHead({ commit, rollback: 0n, form: 'pointer' }));
  add('write', versionKeyOf(clusterKey, commit), write);
  if (inline === undefined) add('default', versionKeyOf(clusterKey, start), value);
  const expiresAtMs = isEntryKey(key) ? expiryOf(value) : undefined;
  if (expiresAtMs !== undefined) add('lock', markKeyOf(clusterKey), encodeMark(expiresAtMs));
}

/** Whether a record of a backup is the lock of a transaction. */
export function isLockRecord(family: string, key: Uint8Array): boolean {
  return family === 'lock' && transactionalKeyLength(key) > 0 && !isMarkKey(key);
}

function withPointer(record: KeyValue): KeyValue | KeyValue[] {
  const { key, value } = record;
  if (transactionalKeyLength(key) !== key.length || !isHead(value)) return record;
  const { commit, rollback, write } = decodeHead(value);
  const pointer = { key, value: encodeHead({ commit, rollback, form: 'pointer' }) };
  return write === undefined ? pointer : [pointer, { key: versionKeyOf(key, commit), value: write }];
}
