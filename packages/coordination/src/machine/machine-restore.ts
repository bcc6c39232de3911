import { authpb, coordinationpb } from '@flotilla/protocol';
import { textOfName } from './accounts.ts';
import { initialMinLeaseTtlSeconds } from './mvcc-store.ts';
import { accountsKey, leaseKey, revisionKey, roleKey, stateKey, userKey } from './record-key.ts';

/** A record of the machine, as the database has it. */
export interface MachineRecordPair {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** Converts a dump, of this machine or from elsewhere, into the records that a new machine can start with. */
export async function* recordsOfDump(
  dump: AsyncIterable<coordinationpb.DumpPiece>,
): AsyncGenerator<readonly MachineRecordPair[]> {
  for await (const piece of dump) yield recordsOfPiece(piece);
}

function recordsOfPiece(piece: coordinationpb.DumpPiece): MachineRecordPair[] {
  const { changes, leases, users, roles, accounts, compactRevision, isLast } = piece;
  const records: MachineRecordPair[] = [];
  const add = (key: Uint8Array, value: Uint8Array): void => void records.push({ key, value });
  for (const { revision, sub, record } of changes) add(revisionKey({ revision: Number(revision), sub }), record);
  for (const lease of leases) add(leaseKey(lease.id), coordinationpb.LeaseRecord.encode(lease));
  for (const record of users) {
    add(userKey(textOfName(record.user?.name ?? new Uint8Array(0))), coordinationpb.UserRecord.encode(record));
  }
  for (const role of roles) add(roleKey(textOfName(role.name)), authpb.Role.encode(role));
  if (accounts !== undefined) add(accountsKey, coordinationpb.AccountsRecord.encode(accounts));
  if (isLast) {
    const minLeaseTtl = BigInt(initialMinLeaseTtlSeconds);
    add(
      stateKey,
      coordinationpb.MachineRecord.encode(coordinationpb.MachineRecord.create({ compactRevision, minLeaseTtl })),
    );
  }
  return records;
}
