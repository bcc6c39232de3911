import { authpb, coordinationpb, mvccpb } from '@flotilla/protocol';
import type { MachineBatch } from '@flotilla/raftstore';
import { MachineError } from './machine-error.ts';
import type { MvccStore } from './mvcc-store.ts';
import { parseRecordKey } from './record-key.ts';

/**
 * Takes in records of a backup, as the machine that was backed up had them. They do not show before the last one has come: then every
 * replica makes its state anew from all records, as after a start.
 *
 * @throws {MachineError} for what is no record, and when the machine is not new.
 */
export function restoreRecords(
  { batch, store }: { readonly batch: MachineBatch; readonly store: MvccStore },
  { backupId, isLast, records }: coordinationpb.RestoreRequest,
): coordinationpb.RestoreResponse {
  if (backupId.length === 0) throw new MachineError('InvalidArgument', { detail: 'the backup has no id' });
  const isKnown = Buffer.compare(store.backupId, backupId) === 0;
  if (isKnown && !store.isRestoring) return { isComplete: true };
  if (!isKnown && store.isRestoring) throw new MachineError('Restoring');
  if (!isKnown && !store.isNew) throw new MachineError('NotNew');
  const kept = records.filter(({ key, value }) => checkRecord(key, value) !== 'server');
  const state = kept.find(({ key }) => parseRecordKey(key)?.type === 'state');
  for (const record of kept) if (record !== state) batch.put(record.key, record.value);
  store.restore(backupId, !isLast, state && coordinationpb.MachineRecord.decode(state.value), batch);
  return { isComplete: isLast };
}

const codecs = {
  revision: mvccpb.KeyValue,
  lease: coordinationpb.LeaseRecord,
  state: coordinationpb.MachineRecord,
  // Alarms and members to come are of the old cluster.
  server: coordinationpb.ServerRecord,
  accounts: coordinationpb.AccountsRecord,
  user: coordinationpb.UserRecord,
  role: authpb.Role,
} as const;

/** Checks a record and returns its kind. @throws {WireError} and {MachineError} for a record that the machine could not load. */
function checkRecord(key: Uint8Array, value: Uint8Array): keyof typeof codecs {
  const parsed = parseRecordKey(key);
  if (parsed === undefined) throw new MachineError('Malformed');
  codecs[parsed.type].decode(value);
  return parsed.type;
}
