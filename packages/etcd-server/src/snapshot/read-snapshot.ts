import { createHash } from 'node:crypto';
import { type FileHandle, open } from 'node:fs/promises';
import { authpb, coordinationpb, mvccpb, WireError } from '@flotilla/protocol';
import { newTokenKey } from '../machine/token-key.ts';
import { BoltReader } from './bolt-reader.ts';
import { bucketNames, parseHistoryKey } from './etcd-record.ts';
import { SnapshotError } from './snapshot-error.ts';

/** Changes of a piece. */
const pieceChanges = 1_000;
const hashBytes = 32;
/** A database is whole sectors long; what `etcdctl snapshot save` wrote has its hash behind it. */
const sectorBytes = 512;
const readBytes = 1024 * 1024;

/**
 * Reads a snapshot that `etcdctl snapshot save` has written, or the database of an etcd that is stopped, as a dump of the
 * coordination machine. Keys have the revisions that they had in etcd.
 *
 * @throws {SnapshotError}
 */
export async function* readSnapshot(path: string): AsyncGenerator<coordinationpb.DumpPiece> {
  let file: FileHandle;
  try {
    file = await open(path, 'r');
  } catch (cause) {
    throw new SnapshotError('notReadable', `cannot read ${path}: ${(cause as Error).message}`, { cause });
  }
  try {
    await checkHash(file);
    yield* piecesOf(await BoltReader.open(file));
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
    throw new SnapshotError('damaged', `the database is damaged: ${error.message}`, { cause: error });
  } finally {
    await file.close();
  }
}

/** The hash of everything before stands at the end, unless the file is a database as it lay on the disk. */
async function checkHash(file: FileHandle): Promise<void> {
  const { size } = await file.stat();
  if (size % sectorBytes !== hashBytes) return;
  const hash = createHash('sha256');
  const end = size - hashBytes;
  for (let position = 0; position < end; position += readBytes) {
    const length = Math.min(readBytes, end - position);
    const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, position);
    hash.update(buffer.subarray(0, bytesRead));
  }
  const { buffer } = await file.read(Buffer.alloc(hashBytes), 0, hashBytes, end);
  if (!buffer.equals(hash.digest())) throw new SnapshotError('damaged', 'the snapshot does not match its SHA-256');
}

async function* piecesOf(reader: BoltReader): AsyncGenerator<coordinationpb.DumpPiece> {
  const { create } = coordinationpb.DumpPiece;
  const [leases, users, roles] = [
    await valuesOf(reader, bucketNames.leases, coordinationpb.LeaseRecord.decode),
    await valuesOf(reader, bucketNames.users, authpb.User.decode),
    await valuesOf(reader, bucketNames.roles, authpb.Role.decode),
  ];
  const accounts = await readAccounts(reader);
  yield create({
    leases: leases.map(({ id, ttl }) => ({ id, ttl, grantIndex: 0 })),
    users: users.map((user) => ({ user, loginRevision: 0 })),
    roles,
    accounts,
  });
  let compactRevision = 0n;
  for await (const { key, value } of reader.bucket(bucketNames.meta)) {
    // A compaction that is only scheduled has been answered, and may have deleted a part of its records.
    if (!['finishedCompactRev', 'scheduledCompactRev'].includes(key.toString())) continue;
    const revision = parseHistoryKey(value)?.revision ?? 0n;
    if (revision > compactRevision) compactRevision = revision;
  }
  let changes: coordinationpb.DumpedChange[] = [];
  // Revision 1 is the empty store, and has no record.
  let last = compactRevision > 1n ? compactRevision : 1n;
  for await (const { key, value } of reader.bucket(bucketNames.keys)) {
    const place = parseHistoryKey(key);
    if (place === undefined) throw new SnapshotError('damaged', 'the database is damaged: a key has no revision');
    const { revision, isDeletion } = place;
    // Where revisions are missing, everything before counts as compacted.
    if (revision > last + 1n) compactRevision = revision;
    if (revision > last) last = revision;
    const kv = mvccpb.KeyValue.decode(value);
    const record = mvccpb.KeyValue.encode(
      isDeletion ? mvccpb.KeyValue.create({ key: kv.key, modRevision: revision }) : kv,
    );
    changes.push({ revision, sub: Number(place.sub), record });
    if (changes.length < pieceChanges) continue;
    yield create({ changes });
    changes = [];
  }
  yield create({ changes, compactRevision, isLast: true });
}

async function valuesOf<Value>(
  reader: BoltReader,
  bucket: string,
  decode: (bytes: Uint8Array) => Value,
): Promise<Value[]> {
  const values: Value[] = [];
  for await (const { value } of reader.bucket(bucket)) values.push(decode(value));
  return values;
}

async function readAccounts(reader: BoltReader): Promise<coordinationpb.AccountsRecord> {
  let isEnabled = false;
  let revision = 1;
  for await (const { key, value } of reader.bucket(bucketNames.accounts)) {
    if (key.toString() === 'authEnabled') isEnabled = value[0] === 1;
    if (key.toString() !== 'authRevision') continue;
    if (value.length !== 8)
      throw new SnapshotError('damaged', 'the database is damaged: the revision of its accounts is no number');
    revision = Number(value.readBigUInt64BE());
  }
  return { isEnabled, revision, tokenKey: newTokenKey() };
}
