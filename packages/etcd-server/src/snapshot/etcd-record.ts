import { coordinationpb } from '@flotilla/protocol';

/** Names of the buckets of etcd's database. */
export const bucketNames = {
  alarm: 'alarm',
  accounts: 'auth',
  roles: 'authRoles',
  users: 'authUsers',
  cluster: 'cluster',
  keys: 'key',
  leases: 'lease',
  members: 'members',
  removedMembers: 'members_removed',
  meta: 'meta',
} as const;

/** A place in the history of keys. */
export interface HistoryPlace {
  readonly revision: bigint;
  readonly sub: bigint;
  readonly isDeletion: boolean;
}

const separator = 0x5f;
const deletionMark = 0x74;
const keyBytes = 17;

/** The key of a change: its revision, `_`, its place in the revision, and `t` for a deletion. */
export function historyKey({ revision, sub, isDeletion }: HistoryPlace): Buffer {
  const key = Buffer.alloc(isDeletion ? keyBytes + 1 : keyBytes);
  key.writeBigInt64BE(revision, 0);
  key[8] = separator;
  key.writeBigInt64BE(sub, 9);
  if (isDeletion) key[keyBytes] = deletionMark;
  return key;
}

/** Parses the key of a change; `undefined` for any other key. */
export function parseHistoryKey(key: Buffer): HistoryPlace | undefined {
  const isDeletion = key.length === keyBytes + 1 && key[keyBytes] === deletionMark;
  if (key[8] !== separator || (key.length !== keyBytes && !isDeletion)) return undefined;
  return { revision: key.readBigInt64BE(0), sub: key.readBigInt64BE(9), isDeletion };
}

/** A 64-bit number as etcd keeps it. */
export function numberRecord(value: number | bigint): Buffer {
  const record = Buffer.alloc(8);
  record.writeBigUInt64BE(BigInt(value));
  return record;
}

/** A lease as etcd keeps it: its id and its whole time stand in the same fields as in the machine's own record. */
export function leaseRecordOf({ id, ttl }: Pick<coordinationpb.LeaseRecord, 'id' | 'ttl'>): Uint8Array {
  return coordinationpb.LeaseRecord.encode({ id, ttl, grantIndex: 0 });
}
