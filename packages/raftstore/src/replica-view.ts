import { dataKey, type StoredFamily } from '@flotilla/engine';
import { type errorpb, type metapb, raft_cmdpb } from '@flotilla/protocol';
import type { RegionSnapshot } from './command-result.ts';
import { refusalOfSickFollower } from './disk/sick-disk.ts';
import type { RequestMeter } from './load/replica-cost.ts';
import { mergeUnderWay } from './merge/merge-plan.ts';
import { checkEpoch } from './peer/command-check.ts';
import type { Replica } from './peer/replica.ts';
import { serverIsBusy, storeNotMatch } from './region-error.ts';

/**
 * A region's data as any replica has applied them, valid until the caller's next `await`. The replica may be cut off, and behind by any time.
 * Looking at it sends no message, and does not wake it.
 */
export interface ReplicaView {
  readonly region: metapb.Region;
  readonly term: number;
  /** The data have at least the entries of the log up to this one. */
  readonly appliedIndex: number;
  /** The leader as far as this replica knows, which may be the replica itself. */
  readonly leader: metapb.Peer | undefined;
  readonly isLeader: boolean;
  readonly meter: RequestMeter;
  get(family: StoredFamily, key: Uint8Array): Uint8Array | undefined;
  /** The region that holds a key, among those of which the store has a replica. */
  regionAt(key: Uint8Array): metapb.Region | undefined;
  /** The same data for longer, to be closed by the caller; `undefined` when too many snapshots are open. */
  openSnapshot(): RegionSnapshot | undefined;
}

/** The view, or the replica's reason for having none. */
export type ReplicaViewOutcome =
  { readonly type: 'viewed'; readonly view: ReplicaView } | { readonly type: 'refused'; readonly error: errorpb.Error };

/** Looks at a replica whose data are whole and have the header's range. */
export function viewAsReplica(peer: Replica, header: raft_cmdpb.RaftRequestHeader): ReplicaViewOutcome {
  const error = refusalOf(peer, header);
  if (error !== undefined) return { type: 'refused', error };
  const { appliedIndex, context, flow, isLeader, leader, region, term } = peer;
  const view: ReplicaView = {
    region,
    term,
    appliedIndex,
    leader,
    isLeader,
    meter: flow.cost,
    get: (family, key) => context.kvEngine.getSync(dataKey(family, key)),
    regionAt: (key) => context.regions.find(key)?.region,
    openSnapshot: () => context.regionSnapshots.open(region, flow),
  };
  return { type: 'viewed', view };
}

function refusalOf(peer: Replica, header: raft_cmdpb.RaftRequestHeader): errorpb.Error | undefined {
  const { regions, storeId } = peer.context;
  if (header.peer !== undefined && header.peer.storeId !== storeId) return storeNotMatch(header.peer.storeId, storeId);
  if (!peer.isInitialized || peer.install !== undefined) return serverIsBusy('the replica waits for its data');
  if (peer.isDamaged) return serverIsBusy('the replica is damaged');
  // The neighbour may have taken the range in, and collect its old versions.
  if (peer.merge !== undefined) return mergeUnderWay();
  return checkEpoch(raft_cmdpb.RaftCmdRequest.create({ header }), peer.region, regions) ?? refusalOfSickFollower(peer);
}
