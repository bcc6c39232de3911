import { type FileHandle, open, unlink } from 'node:fs/promises';
import { authpb, type coordinationpb, mvccpb } from '@flotilla/protocol';
import { BoltWriter } from './bolt-writer.ts';
import { bucketNames, historyKey, leaseRecordOf, numberRecord } from './etcd-record.ts';

/** A database of etcd's in a file without a name, which is gone when it is closed. */
export interface SnapshotFile {
  readonly file: FileHandle;
  readonly bytes: number;
}

/**
 * Writes what a dump of the machine holds as a database that etcd can be started from, with all that etcd keeps of keys, leases and
 * accounts. Members are not in it: whoever restores a snapshot names new ones.
 */
export async function writeSnapshot(
  dump: AsyncIterable<coordinationpb.DumpPiece>,
  path: string,
): Promise<SnapshotFile> {
  const file = await open(path, 'wx+', 0o600);
  try {
    // Where a file that is open cannot be deleted, it stays.
    await unlink(path).catch(() => {});
    const writer = new BoltWriter(file);
    const rest = await writeHistory(writer, dump);
    await writeLeases(writer, rest.leases);
    await writeAccounts(writer, rest);
    for (const name of [bucketNames.alarm, bucketNames.cluster, bucketNames.members, bucketNames.removedMembers]) {
      await writer.bucket(name).end();
    }
    const meta = writer.bucket(bucketNames.meta);
    await meta.put(Buffer.from('consistent_index'), numberRecord(1));
    const compacted = historyKey({ revision: rest.compactRevision, sub: 0n, isDeletion: false });
    if (rest.compactRevision > 0n) await meta.put(Buffer.from('finishedCompactRev'), compacted);
    if (rest.compactRevision > 0n) await meta.put(Buffer.from('scheduledCompactRev'), compacted);
    await meta.end();
    return { file, bytes: await writer.finish() };
  } catch (error) {
    await file.close();
    throw error;
  }
}

/** The contents of a dump other than the history. */
interface DumpRest {
  readonly leases: coordinationpb.LeaseRecord[];
  readonly users: authpb.User[];
  readonly roles: authpb.Role[];
  accounts: coordinationpb.AccountsRecord | undefined;
  compactRevision: bigint;
}

async function writeHistory(writer: BoltWriter, dump: AsyncIterable<coordinationpb.DumpPiece>): Promise<DumpRest> {
  const rest: DumpRest = { leases: [], users: [], roles: [], accounts: undefined, compactRevision: 0n };
  const bucket = writer.bucket(bucketNames.keys);
  for await (const piece of dump) {
    rest.leases.push(...piece.leases);
    rest.users.push(...piece.users.map(({ user }) => user ?? authpb.User.create()));
    rest.roles.push(...piece.roles);
    rest.accounts ??= piece.accounts;
    rest.compactRevision = piece.compactRevision > rest.compactRevision ? piece.compactRevision : rest.compactRevision;
    for (const { revision, sub, record } of piece.changes) {
      const kv = mvccpb.KeyValue.decode(record);
      const isDeletion = kv.version === 0n;
      // Of a deletion etcd keeps the key alone.
      const value = isDeletion ? mvccpb.KeyValue.encode(mvccpb.KeyValue.create({ key: kv.key })) : record;
      await bucket.put(historyKey({ revision, sub: BigInt(sub), isDeletion }), value);
    }
  }
  await bucket.end();
  return rest;
}

async function writeLeases(writer: BoltWriter, leases: readonly coordinationpb.LeaseRecord[]): Promise<void> {
  const bucket = writer.bucket(bucketNames.leases);
  const records = leases.map(({ id, ttl }) => {
    return { key: numberRecord(BigInt.asUintN(64, id)), value: leaseRecordOf({ id, ttl }) };
  });
  records.sort((left, right) => Buffer.compare(left.key, right.key));
  for (const { key, value } of records) await bucket.put(key, value);
  await bucket.end();
}

async function writeAccounts(writer: BoltWriter, { accounts, users, roles }: DumpRest): Promise<void> {
  const state = writer.bucket(bucketNames.accounts);
  if (accounts !== undefined) {
    await state.put(Buffer.from('authEnabled'), Uint8Array.of(accounts.isEnabled ? 1 : 0));
    await state.put(Buffer.from('authRevision'), numberRecord(accounts.revision));
  }
  await state.end();
  const roleBucket = writer.bucket(bucketNames.roles);
  for (const role of sortedByName(roles)) await roleBucket.put(role.name, authpb.Role.encode(role));
  await roleBucket.end();
  const userBucket = writer.bucket(bucketNames.users);
  for (const user of sortedByName(users)) await userBucket.put(user.name, authpb.User.encode(user));
  await userBucket.end();
}

function sortedByName<Named extends { readonly name: Uint8Array }>(items: readonly Named[]): Named[] {
  return [...items].sort((left, right) => Buffer.compare(left.name, right.name));
}
