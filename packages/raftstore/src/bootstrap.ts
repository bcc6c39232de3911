import {
  applyStateKey,
  dataKey,
  dataRange,
  type Engine,
  type KeyValue,
  prepareBootstrapKey,
  putApplyState,
  putPrepareBootstrap,
  putRegionState,
  putStoreIdent,
  type RaftLogStore,
  readPrepareBootstrap,
  readStoreIdent,
  regionStateKey,
} from '@flotilla/engine';
import { metapb, raft_serverpb } from '@flotilla/protocol';
import { assert, type Runtime } from '@flotilla/runtime';
import { refuseOlderCluster, type SchedulerClient } from '@flotilla/scheduler-client';
import { initialApplyState, initialRaftState } from './initial-state.ts';
import { RaftStoreError } from './store-error.ts';
import { StoreLineage } from './store-lineage.ts';
import { type DirectoryFormat, StoreVersion } from './store-version.ts';

/** Pairs of users' keys, in any order. */
export type FirstData = AsyncIterable<readonly KeyValue[]>;

/** The dependencies of a bootstrap. */
export interface BootstrapOptions {
  readonly kvEngine: Engine;
  readonly logStore: RaftLogStore;
  readonly client: SchedulerClient;
  /** Where other stores and clients reach this one. */
  readonly storeAddress: string;
  /** The store's labels, as in `zone=north,host=db1`. */
  readonly labels?: string | undefined;
  /** How the store appears to etcd's clients, if not by its id and address. */
  readonly etcdMember?: metapb.EtcdMember | undefined;
  /** The data of a new cluster, if this store makes its first region. */
  readonly firstData?: FirstData | undefined;
  /** The format of the store's directory; the latest unless given. */
  readonly directoryFormat?: DirectoryFormat | undefined;
  readonly runtime: Runtime;
  readonly signal?: AbortSignal | undefined;
}

/** The identity of the store in a directory, and the lineage by which the scheduler tells the directory from copies. */
export interface BootstrappedStore {
  readonly ident: raft_serverpb.StoreIdent;
  readonly lineage: StoreLineage;
  readonly version: StoreVersion;
}

/**
 * Makes a directory the store of a cluster, or finds that it is one; the first store of a cluster also makes the cluster's
 * first region. A bootstrap can be cut off at any point and begun again:
 *
 * 1. The store identity is written before anything else. Without it, both databases must be empty.
 * 2. The first data of a new cluster are written; a start that was cut off there writes them afresh.
 * 3. The first region is written here, under the prepare key, before the scheduler hears of it.
 * 4. The scheduler records one first region for ever. If it is this one, the prepare key goes; if it is another's, all of
 *    this region goes, and the prepare key with it in the same batch as the region's state.
 *
 * @throws {RaftStoreError} with code `clusterMismatch` or `notEmpty`.
 * @throws {SchedulerError} with code `storeOutdated` when the directory is a copy, `storeTombstone` when its store was removed.
 */
export async function bootstrapStore(options: BootstrapOptions): Promise<BootstrappedStore> {
  const { client, kvEngine, runtime, signal } = options;
  await refuseOlderCluster(client, signal, readStoreIdent(kvEngine)?.storeId);
  const ident = await identify(options);
  let prepared = readPrepareBootstrap(options.kvEngine);
  if (prepared === undefined && !(await client.isBootstrapped(signal))) {
    if (options.firstData !== undefined) await writeFirstData(options.kvEngine, options.firstData);
    prepared = await prepareFirstRegion(options, ident.storeId);
  }
  const { storeAddress: address, etcdMember, labels } = options;
  const version = new StoreVersion(options.directoryFormat, client, runtime.logger.child({ storeId: ident.storeId }));
  const describe = () => metapb.Store.create({ id: ident.storeId, address, etcdMember, labels, ...version.fields });
  if (prepared !== undefined) await settleFirstRegion(options, describe(), prepared);
  const lineage = new StoreLineage({ kvEngine, runtime, ident });
  const register = async (): Promise<void> => {
    const told = await lineage.advance(true);
    await client.putStore({ ...describe(), lineage: told }, signal);
    lineage.acknowledge(told);
  };
  // A cluster that writes a later format already admits only a store whose directory is marked with it.
  await version.advance(signal);
  await register();
  // The store may have been the last of an earlier release, as a store that is alone always is.
  if (await version.advance(signal)) await register();
  return { ident, lineage, version };
}

/** The store that a directory holds already, without a word to the scheduler. */
export function resumeStore({ client, kvEngine, runtime }: BootstrapOptions): BootstrappedStore {
  const ident = readStoreIdent(kvEngine);
  assert(ident !== undefined, 'only a store that has joined a cluster can be opened detached');
  // A detached store tells nobody its version, and so has no reason to mark its directory.
  const version = new StoreVersion(undefined, client, runtime.logger);
  return { ident, lineage: new StoreLineage({ kvEngine, runtime, ident }), version };
}

async function identify(options: BootstrapOptions): Promise<raft_serverpb.StoreIdent> {
  const { client, kvEngine, signal } = options;
  const known = readStoreIdent(kvEngine);
  if (known !== undefined) {
    if (known.clusterId === client.clusterId) return known;
    throw new RaftStoreError(
      'clusterMismatch',
      `the directory belongs to store ${known.storeId} of cluster ${known.clusterId}, the scheduler serves cluster ${client.clusterId}`,
    );
  }
  await refuseUnlessEmpty(kvEngine, 'kv');
  await refuseUnlessEmpty(options.logStore.engine, 'raft');
  const storeId = await client.allocId(signal, options.storeAddress);
  const ident = raft_serverpb.StoreIdent.create({ clusterId: client.clusterId, storeId });
  const batch = kvEngine.batch();
  putStoreIdent(batch, ident);
  await kvEngine.write(batch, { sync: true });
  return ident;
}

/** Nothing but the database mark may be there. */
async function refuseUnlessEmpty(engine: Engine, name: string): Promise<void> {
  const found = await engine.scan({ start: firstKeyAfterFormat, limit: 1 });
  if (found.length === 0) return;
  throw new RaftStoreError('notEmpty', `the ${name} database holds data but no store identity`);
}

/** `01 00 00`: behind the database mark `01 00`. */
const firstKeyAfterFormat = Uint8Array.of(0x01, 0x00, 0x00);

async function writeFirstData(engine: Engine, data: FirstData): Promise<void> {
  await engine.deleteRange(dataRange(firstFamily, new Uint8Array(0), new Uint8Array(0)));
  for await (const pairs of data) {
    const batch = engine.batch();
    for (const { key, value } of pairs) batch.put(dataKey(firstFamily, key), value);
    await engine.write(batch, { sync: false });
  }
  await engine.write(engine.batch(), { sync: true });
}

/** The column family of raw keys and of state machines. */
const firstFamily = 'default';

async function prepareFirstRegion(options: BootstrapOptions, storeId: number): Promise<metapb.Region> {
  const { client, kvEngine, logStore, signal } = options;
  const regionId = await client.allocId(signal);
  const peerId = await client.allocId(signal);
  const region = metapb.Region.create({
    id: regionId,
    regionEpoch: { confVer: 1, version: 1 },
    peers: [metapb.Peer.create({ id: peerId, storeId })],
  });
  const raftBatch = logStore.engine.batch();
  logStore.putState(raftBatch, regionId, initialRaftState(undefined));
  await logStore.engine.write(raftBatch, { sync: true });
  const batch = kvEngine.batch();
  putPrepareBootstrap(batch, region);
  putRegionState(batch, regionId, { state: raft_serverpb.PeerState.Normal, region });
  putApplyState(batch, regionId, initialApplyState());
  await kvEngine.write(batch, { sync: true });
  return region;
}

async function settleFirstRegion(
  options: BootstrapOptions,
  store: metapb.Store,
  prepared: metapb.Region,
): Promise<void> {
  const { client, kvEngine, logStore, signal } = options;
  const outcome = await client.bootstrap(store, prepared, signal);
  const batch = kvEngine.batch();
  batch.delete(prepareBootstrapKey);
  if (outcome === 'alreadyBootstrapped' && !(await isFirstRegion(client, prepared, signal))) {
    batch.delete(regionStateKey(prepared.id));
    batch.delete(applyStateKey(prepared.id));
    await logStore.deleteRegionRange(prepared.id);
  }
  await kvEngine.write(batch, { sync: true });
}

/** Whether the scheduler's first region is the prepared one: then an earlier call came through and its answer was lost. */
async function isFirstRegion(client: SchedulerClient, prepared: metapb.Region, signal?: AbortSignal): Promise<boolean> {
  const known = await client.getRegionById(prepared.id, signal);
  return known !== undefined;
}
