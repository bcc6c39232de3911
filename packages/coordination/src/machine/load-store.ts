import { authpb, coordinationpb, mvccpb } from '@flotilla/protocol';
import type { MachineReader } from '@flotilla/raftstore';
import { assert, type Runtime } from '@flotilla/runtime';
import { Accounts, textOfName } from './accounts.ts';
import { KeyHistory, KeyIndex, type KeyText, textOf, type Version } from './key-index.ts';
import { LeaseTable } from './lease-table.ts';
import { initialRevision, MvccStore } from './mvcc-store.ts';
import { PurgeQueue } from './purge-queue.ts';
import { machineRange, parseRecordKey, type RecordPlace } from './record-key.ts';
import { sortInSteps } from './sort-in-steps.ts';
import { Turns } from './steps.ts';

/** Keys that are put into the index before others have their turn. */
const indexTurnLength = 4_096;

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

  add(key: Uint8Array, value: Uint8Array): void {
    const parsed = parseRecordKey(key);
    assert(parsed !== undefined, 'the region of the coordination machine has a key that is not its own', {
      length: key.length,
    });
    switch (parsed.type) {
      case 'revision':
        this.#addVersion(parsed, value);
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

  /** In the order of the history, as the records are. */
  #addVersion(place: RecordPlace, record: Uint8Array): void {
    const kv = mvccpb.KeyValue.decode(record);
    const key = textOf(kv.key);
    const known = this.histories.get(key);
    const history = known ?? new KeyHistory(key);
    if (known === undefined) this.histories.set(key, history);
    const previous = known?.last;
    const version: Version = {
      revision: place.revision,
      sub: place.sub,
      createRevision: Number(kv.createRevision),
      version: Number(kv.version),
      lease: kv.lease,
      bytes: record.length,
      record: undefined,
    };
    if (previous !== undefined) this.leases.detach(previous.lease, history.key);
    this.leases.attach(version.lease, history.key);
    history.add(version);
    this.purgeQueue.add(history, version, previous);
    this.revision = place.revision;
  }
}

/**
 * Builds the state from the machine's records: one pass, in key order, which is leases, then the history, then the rest.
 *
 * @throws {InvariantError} for records that the machine cannot have written.
 */
export async function loadStore(
  reader: MachineReader,
  timers: Runtime['timers'],
  recentBytes: number,
): Promise<MvccStore> {
  const loaded = new LoadedRecords();
  for await (const pairs of reader.iterate(machineRange)) {
    for (const { key, value } of pairs) loaded.add(key, value);
  }
  const { backupId, compactRevision, isRestoring, minLeaseTtl } = loaded.state;
  if (isRestoring) {
    const state = { compactRevision: Number(compactRevision), minLeaseTtlSeconds: Number(minLeaseTtl) };
    return new MvccStore({ reader, recentBytes, ...state, backupId, isRestoring });
  }
  return new MvccStore({
    reader,
    recentBytes,
    backupId,
    // The last change may have been purged before the machine's data came from elsewhere.
    revision: Math.max(loaded.revision, Number(compactRevision)),
    compactRevision: Number(compactRevision),
    ...(loaded.hasState ? { minLeaseTtlSeconds: Number(minLeaseTtl) } : {}),
    index: await indexOf(loaded.histories, timers),
    purgeQueue: loaded.purgeQueue,
    leases: loaded.leases,
    accounts: new Accounts({ state: loaded.accounts, users: loaded.users, roles: loaded.roles }),
    server: loaded.server,
  });
}

/** An index of the histories, none of which is empty. */
async function indexOf(histories: ReadonlyMap<KeyText, KeyHistory>, timers: Runtime['timers']): Promise<KeyIndex> {
  const index = new KeyIndex();
  const turns = new Turns(timers);
  const keys = await turns.run(sortInSteps([...histories.keys()], (left, right) => (left < right ? -1 : 1)));
  for (const [position, key] of keys.entries()) {
    index.insert(histories.get(key) as KeyHistory);
    if (position % indexTurnLength === indexTurnLength - 1) await turns.next();
  }
  return index;
}
