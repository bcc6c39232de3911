import { type errorpb, type kvrpcpb, raft_cmdpb } from '@flotilla/protocol';
import {
  dataDamaged,
  type LeaderView,
  type RaftStore,
  type RaftStoreHandle,
  type RegionSnapshot,
} from '@flotilla/raftstore';
import { successorOf } from '@flotilla/region';
import { poll, retryPolicies, type Timers, TransientMap } from '@flotilla/runtime';
import { clusterKeyOf } from '@flotilla/txn-format';
import type {
  RecordChange,
  RecordSnapshot,
  RegionOutcome,
  RegionStorage,
  RegionView,
  ReplicaView,
  WriteOutcome,
} from './region-storage.ts';

const { CmdType } = raft_cmdpb;
const soon = Promise.resolve();

/** The replicated regions of a store. */
export function createRaftRegionStorage(
  store: Required<RaftStoreHandle> & Pick<RaftStore, 'replicaView'>,
  timers: Timers,
): RegionStorage {
  const execute = async (
    context: kvrpcpb.Context,
    term: number,
    requests: readonly raft_cmdpb.Request[],
    hasRecords?: true,
  ): Promise<{ readonly error: errorpb.Error | undefined; readonly snapshot: RegionSnapshot | undefined }> => {
    const { response, snapshot } = await store.execute(
      raft_cmdpb.RaftCmdRequest.create({ header: headerOf(context, term, false, hasRecords), requests }),
    );
    return { error: response.header?.error, snapshot };
  };
  const view: RegionStorage['view'] = (context) => {
    const outcome = store.leaderView(headerOf(context, context.term));
    if (outcome.type === 'refused') return outcome;
    const { announceApplied, appliedIndex, confirmAtOnce, get, keysWrittenSince, meter, region, term } = outcome.view;
    const { id: regionId, startKey, endKey, regionEpoch } = region;
    const version = regionEpoch?.version ?? 0;
    const value: RegionView = {
      regionId,
      startKey,
      endKey,
      term,
      version,
      get,
      getMany: outcome.view.getMany,
      confirmAtOnce,
      appliedIndex,
      announceApplied,
      keysWrittenSince,
      meter,
      snapshot: (range) => snapshotOf(outcome.view, range),
    };
    return { type: 'done', value };
  };
  const confirmations = new Confirmations(store);
  return {
    view,
    replicaView: (context) => replicaViewOf(store, context),
    confirm(context) {
      const seen = view(context);
      return seen.type === 'refused' ? Promise.resolve(seen.error) : confirmations.next(context, seen.value.startKey);
    },
    refusalOfDamage(context, error) {
      const outcome = store.leaderView(headerOf(context, context.term));
      return outcome.type === 'refused' ? outcome.error : dataDamaged(error, outcome.view.region);
    },
    async snapshot(context, range) {
      // A step of a transaction has counted for the region's load in the region check.
      const { error, snapshot } = await execute(context, 0, [snapRequest(range)], true);
      if (error !== undefined) return { type: 'refused', error };
      return { type: 'done', value: toRecordSnapshot(snapshot as Required<RegionSnapshot>) };
    },
    write(context, term, changes, addsData, needsRoom): Promise<WriteOutcome> {
      const command = raft_cmdpb.RaftCmdRequest.create({
        header: { ...headerOf(context, term, addsData !== true, true), needsRoom: needsRoom || undefined },
        requests: changes.map(toRequest),
      });
      return new Promise((resolve) => {
        store.submit(command, ({ response }) => {
          const error = response.header?.error;
          if (error?.outcomeUnknown === undefined) resolve({ error });
          else resolve({ error, settled: untilSettled(context, term, changes[0] as RecordChange) });
        });
      });
    },
  };

  /**
   * Waits until the fate of a write is in the region's data: another write after it has gone through the log, or
   * another term has begun, whose leader applies everything of earlier ones before it offers a view.
   */
  async function untilSettled(context: kvrpcpb.Context, term: number, { key }: RecordChange): Promise<void> {
    // A key that no record has, in the same region as long as the written one is.
    const nothing = { family: 'lock', key: successorOf(key), value: undefined } as const;
    await poll({ timers }, { policy: retryPolicies.change }, async () => {
      const seen = view(context);
      if (seen.type === 'refused' && !isPassing(seen.error)) return true;
      if (seen.type === 'done' && seen.value.term !== term) return true;
      const { error } = await execute(context, term, [toRequest(nothing)]);
      return error === undefined || !isPassing(error);
    });
  }
}

/** Confirms leaders by reads through raft. The requests that come together share one read for each region. */
class Confirmations {
  readonly #store: Required<RaftStoreHandle>;
  /** By region, the confirmations that have not been asked for yet. A later request needs a later confirmation. */
  readonly #gathering = new TransientMap<number, Promise<errorpb.Error | undefined>>();

  constructor(store: Required<RaftStoreHandle>) {
    this.#store = store;
  }

  /** `key` is any key of the region. */
  next(context: kvrpcpb.Context, key: Uint8Array): Promise<errorpb.Error | undefined> {
    const confirmed =
      this.#gathering.get(context.regionId) ??
      new Promise((resolve) => void soon.then(() => this.#read(context, key, resolve)));
    this.#gathering.set(context.regionId, confirmed);
    return confirmed;
  }

  #read(context: kvrpcpb.Context, key: Uint8Array, resolve: (error: errorpb.Error | undefined) => void): void {
    this.#gathering.delete(context.regionId);
    const get = raft_cmdpb.Request.create({ cmdType: CmdType.Get, get: { cf: 'default', key } });
    const command = raft_cmdpb.RaftCmdRequest.create({ header: headerOf(context, 0), requests: [get] });
    // The value is of no interest, and a sole replica leads whether it can read that key or not.
    this.#store.submit(command, ({ response: { header } }) =>
      resolve(header?.error?.dataDamaged ? undefined : header?.error),
    );
  }
}

function replicaViewOf(
  store: Pick<RaftStore, 'replicaView'>,
  context: kvrpcpb.Context,
): RegionOutcome<ReplicaView> | undefined {
  const outcome = store.replicaView?.(headerOf(context, 0));
  if (outcome?.type !== 'viewed') return outcome;
  const { appliedIndex, get, isLeader, leader, meter, region, regionAt, term } = outcome.view;
  const { id: regionId, startKey, endKey, regionEpoch } = region;
  const version = regionEpoch?.version ?? 0;
  const openSnapshot = () => {
    const snapshot = outcome.view.openSnapshot();
    return snapshot && toRecordSnapshot(snapshot as Required<RegionSnapshot>);
  };
  const value = {
    regionId,
    startKey,
    endKey,
    term,
    version,
    get,
    appliedIndex,
    meter,
    leader,
    isLeader,
    regionAt,
    openSnapshot,
  };
  return { type: 'done', value };
}

/** Whether a refusal leaves open what has become of earlier writes. */
function isPassing(error: errorpb.Error): boolean {
  return error.outcomeUnknown !== undefined || error.serverIsBusy !== undefined;
}

function headerOf(
  context: kvrpcpb.Context,
  term: number,
  mayUseReserve = false,
  hasRecords?: true,
): raft_cmdpb.RaftRequestHeader {
  const { peer, regionEpoch, regionId } = context;
  return raft_cmdpb.RaftRequestHeader.create({ regionId, regionEpoch, peer, term, mayUseReserve, hasRecords });
}

function snapshotOf(view: LeaderView, range: kvrpcpb.ReadRange | undefined): RecordSnapshot | undefined {
  const { endKey, startKey } = boundsOf(range);
  const snapshot = view.openSnapshot?.(startKey, endKey);
  return snapshot && toRecordSnapshot(snapshot as Required<RegionSnapshot>);
}

function snapRequest(range: kvrpcpb.ReadRange | undefined): raft_cmdpb.Request {
  return raft_cmdpb.Request.create({ cmdType: CmdType.Snap, snap: boundsOf(range) });
}

/** A range of users' keys as keys of the cluster; an open bound is `undefined`. */
function boundsOf(range: kvrpcpb.ReadRange | undefined): raft_cmdpb.SnapRequest {
  if (range === undefined) return raft_cmdpb.SnapRequest.create();
  const endKey = range.endKey.length > 0 ? clusterKeyOf(range.endKey) : undefined;
  return { startKey: clusterKeyOf(range.startKey), endKey };
}

function toRequest({ family: cf, key, value }: RecordChange): raft_cmdpb.Request {
  if (value === undefined) return raft_cmdpb.Request.create({ cmdType: CmdType.Delete, delete: { cf, key } });
  return raft_cmdpb.Request.create({ cmdType: CmdType.Put, put: { cf, key, value } });
}

function toRecordSnapshot(snapshot: Required<RegionSnapshot>): RecordSnapshot {
  const { region } = snapshot;
  return {
    startKey: region.startKey,
    endKey: region.endKey,
    get: (family, key) => snapshot.get(family, key),
    getSync: (family, key) => snapshot.getSync(family, key),
    scan: (family, { end, isReverse, limit, maxBytes, start }) =>
      snapshot.scan(family, start, limit, maxBytes, { end, isReverse }),
    close: () => snapshot.close(),
  };
}
