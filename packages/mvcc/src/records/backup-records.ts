// A backup has the layout before format 5, whatever the cluster's own is. So every version's command writes a correct file, every version
// restores it, and the restored cluster converts the keys as after an upgrade.
import type { KeyValue, StoredFamily } from '@flotilla/engine';
import { transactionalKeyLength } from '@flotilla/region';
import { isVersionKey, versionKeyOf } from '@flotilla/txn-format';
import { decodeHead, encodeHead, isHead } from './head-record.ts';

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

function withPointer(record: KeyValue): KeyValue | KeyValue[] {
  const { key, value } = record;
  if (transactionalKeyLength(key) !== key.length || !isHead(value)) return record;
  const { commit, rollback, write } = decodeHead(value);
  const pointer = { key, value: encodeHead({ commit, rollback, form: 'pointer' }) };
  return write === undefined ? pointer : [pointer, { key: versionKeyOf(key, commit), value: write }];
}
