import { authpb, coordinationpb, mvccpb } from '@flotilla/protocol';
import type { MachineReader, RegionMachineHost } from '@flotilla/raftstore';
import { assert } from '@flotilla/runtime';
import { Accounts, textOfName } from './accounts.ts';
import type { ImageReach } from './image-writer.ts';
import { readImage, revisionOfImage } from './index-image.ts';
import { KeyHistory, KeyIndex, type KeyText, textOf, type Version, versionOf } from './key-index.ts';
import { LeaseTable } from './lease-table.ts';
import { initialRevision, MvccStore } from './mvcc-store.ts';
import { PurgeQueue } from './purge-queue.ts';
import { historyRange, machineRange, parseRecordKey, type RecordPlace, revisionKey } from './record-key.ts';
import { sortInSteps } from './sort-in-steps.ts';
import type { Steps, Turns } from './steps.ts';

/** The keys or changes that one step takes in. */
const stepLength = 4_096;

/** The state that a scan of the machine's records builds up. */
class LoadedRecords {
  /** A map while the history is read: its order is not that of the keys, and looking each up in a tree would take most of the time. */
  readonly histories = new Map<KeyText, KeyHistory>();
  readonly leases = new LeaseTable();
  readonly purgeQueue = new PurgeQueue();
  revision = initialRevision;
  state = coordinationpb.MachineRecord.create();
  hasState = false;
  accounts: coordinationpb.AccountsRecord | undefined;
  server = coordinationpb.ServerRecord.create();
  readonly users = new Map<string, { readonly user: authpb.User; readonly loginRevision: number }>();
  readonly roles = new Map<string, authpb.Role>();

  async read(reader: MachineReader, start: Uint8Array, end: Uint8Array): Promise<void> {
    for await (const pairs of reader.iterate({ start, end })) {
      for (const { key, value } of pairs) this.#add(key, value);
    }
  }

  /** Returns the bytes of the records that the image stands for. */
  *addImage(image: Uint8Array): Steps<number> {
    let bytes = 0;
    let count = 0;
    for (const { key, version } of yield* readImage(image)) {
      this.#addVersion(key, version);
      bytes += version.bytes;
      if (++count % stepLength === 0) yield;
    }
    return bytes;
  }

  #add(key: Uint8Array, value: Uint8Array): void {
    const parsed = parseRecordKey(key);
    assert(parsed !== undefined, 'the region of the coordination machine has a key that is not its own', {
      length: key.length,
    });
    switch (parsed.type) {
      case 'revision':
        this.#addRecord(parsed, value);
        break;
      case 'lease': {
        const lease = coordinationpb.LeaseRecord.decode(value);
        this.leases.add(lease.id, Number(lease.ttl), lease.grantIndex);
        break;
      }
      case 'state':
        this.state = coordinationpb.MachineRecord.decode(value);
        this.hasState = true;
        break;
      case 'server':
        this.server = coordinationpb.ServerRecord.decode(value);
        break;
      case 'accounts':
        this.accounts = coordinationpb.AccountsRecord.decode(value);
        break;
      case 'user': {
        const { user = authpb.User.create(), loginRevision } = coordinationpb.UserRecord.decode(value);
        this.users.set(textOfName(user.name), { user, loginRevision });
        break;
      }
      case 'role': {
        const role = authpb.Role.decode(value);
        this.roles.set(textOfName(role.name), role);
      }
    }
  }

  #addRecord(place: RecordPlace, record: Uint8Array): void {
    const kv = mvccpb.KeyValue.decode(record);
    this.#addVersion(textOf(kv.key), versionOf(place, kv, record.length, undefined));
  }

  /** In the order of the history, as the records are. */
  #addVersion(key: KeyText, version: Version): void {
    const known = this.histories.get(key);
    const history = known ?? new KeyHistory(key);
    if (known === undefined) this.histories.set(key, history);
    const previous = known?.last;
    if (previous !== undefined) this.leases.detach(previous.lease, history.key);
    this.leases.attach(version.lease, history.key);
    history.add(version);
    this.purgeQueue.add(history, version, previous);
    this.revision = version.revision;
  }
}

/**
 * Builds the state from the machine's records. An image in the replica's cache stands for the history up to its revision, unless a
 * compaction has gone beyond that: then a key of the image may have been deleted without a trace.
 *
 * @throws {InvariantError} for records that the machine cannot have written.
 */
export async function loadStore(
  { cache, reader }: Pick<RegionMachineHost, 'cache' | 'reader'>,
  turns: Turns,
  recentBytes: number,
): Promise<{ readonly store: MvccStore; readonly reach: ImageReach }> {
  const loaded = new LoadedRecords();
  await loaded.read(reader, machineRange.start, historyRange.start);
  await loaded.read(reader, historyRange.end, machineRange.end);
  const { backupId, compactRevision, isRestoring, minLeaseTtl } = loaded.state;
  let reach: ImageReach = { revision: 0, addedBytes: 0 };
  if (isRestoring) {
    const state = { compactRevision: Number(compactRevision), minLeaseTtlSeconds: Number(minLeaseTtl) };
    return { store: new MvccStore({ reader, recentBytes, ...state, backupId, isRestoring }), reach };
  }
  const image = await cache?.read();
  const revision = image && revisionOfImage(image);
  const hasImage = image !== undefined && revision !== undefined && revision >= compactRevision;
  if (hasImage) reach = { revision, addedBytes: await turns.run(loaded.addImage(image)) };
  await loaded.read(
    reader,
    hasImage ? revisionKey({ revision: revision + 1, sub: 0 }) : historyRange.start,
    historyRange.end,
  );
  const store = new MvccStore({
    reader,
    recentBytes,
    backupId,
    // The last change may have been purged before the machine's data came from elsewhere.
    revision: Math.max(loaded.revision, Number(compactRevision)),
    compactRevision: Number(compactRevision),
    ...(loaded.hasState ? { minLeaseTtlSeconds: Number(minLeaseTtl) } : {}),
    index: await turns.run(indexOf(loaded.histories)),
    purgeQueue: loaded.purgeQueue,
    leases: loaded.leases,
    accounts: new Accounts({ state: loaded.accounts, users: loaded.users, roles: loaded.roles }),
    server: loaded.server,
  });
  if (hasImage) await turns.run(repeatPurges(store, reader));
  return { store, reach };
}

/** An index of the histories, none of which is empty. */
function* indexOf(histories: ReadonlyMap<KeyText, KeyHistory>): Steps<KeyIndex> {
  const index = new KeyIndex();
  for (const key of yield* sortInSteps([...histories.keys()], (left, right) => (left < right ? -1 : 1))) {
    index.insert(histories.get(key) as KeyHistory);
    if (index.size % stepLength === 0) yield;
  }
  return index;
}

/** Forgets the changes whose records were purged after the image was written. */
function* repeatPurges(store: MvccStore, reader: MachineReader): Steps<void> {
  const isGone = (version: Version): boolean => reader.getSync(revisionKey(version)) === undefined;
  for (let left = store.purgeQueue.countGone(store.compactRevision, isGone); left > 0; left -= stepLength) {
    store.purge(Math.min(left, stepLength), undefined);
    if (left > stepLength) yield;
  }
}
