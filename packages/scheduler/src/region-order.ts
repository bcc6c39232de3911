import { metapb } from '@flotilla/protocol';
import { compareKeys, epochOf, isStrictlyWithin, mayBeBound } from '@flotilla/region';
import { maxSplitCount, type OperatorStep, SchedulerError } from '@flotilla/scheduler-client';
import { additionOf } from './operator/operator-plan.ts';
import type { StoreView } from './store-registry.ts';
import type { RegionView } from './view/region-view.ts';

/** One of a region's peers, by its store or by its own id. */
export type PeerSelector = { readonly storeId: number } | { readonly peerId: number };

/** A manual order for a region. */
export type RegionOrder =
  | { readonly type: 'addPeer'; readonly storeId: number }
  | { readonly type: 'removePeer'; readonly peer: PeerSelector }
  /** Adds a replica on one store and then removes the one on another. */
  | { readonly type: 'movePeer'; readonly peer: PeerSelector; readonly storeId: number }
  | { readonly type: 'transferLeader'; readonly peer: PeerSelector }
  /** No keys: in the middle. */
  | { readonly type: 'splitRegion'; readonly keys: readonly Uint8Array[] };

/** Whether an order concerns leadership only, which takes a moment. */
export function movesLeaderOnly(order: RegionOrder): boolean {
  return order.type === 'transferLeader';
}

/** Finds a store by its id. */
export type FindStore = (storeId: number) => StoreView | undefined;

/**
 * The steps of an order, checked against what is known of the region and the stores. A peer that is to be added has the id 0.
 *
 * `begun` is the peer that the operator which the order replaces has asked for. The leader may have added that peer already, which would bar
 * any other on its store. So an order for the same store goes on with that peer.
 *
 * @throws {SchedulerError} with code `impossible` that tells what is in the way.
 */
export function planOrder(order: RegionOrder, view: RegionView, find: FindStore, begun?: metapb.Peer): OperatorStep[] {
  switch (order.type) {
    case 'addPeer':
      return additionOf(newPeer(order.storeId, view, find, begun));
    case 'removePeer': {
      const peer = selectPeer(order.peer, view);
      refuseLossOfMajority(peer, view);
      return removalOf(peer);
    }
    case 'movePeer': {
      const peer = selectPeer(order.peer, view);
      return [...additionOf(newPeer(order.storeId, view, find, begun)), ...removalOf(peer)];
    }
    case 'transferLeader':
      return [{ type: 'transferLeader', peer: heir(order.peer, view, find) }];
    case 'splitRegion':
      checkSplitKeys(order.keys, view);
      return [{ type: 'splitRegion', keys: order.keys, version: epochOf(view.region).version }];
  }
}

/** The steps that remove a peer, after which another peer leads. */
function removalOf(peer: metapb.Peer): OperatorStep[] {
  return [
    { type: 'evictLeader', peer },
    { type: 'removePeer', peer },
  ];
}

/** Whether a store takes part in the cluster and has been heard of lately. */
function isInService({ store, liveness }: StoreView): boolean {
  return store.state === metapb.StoreState.Up && liveness === 'up';
}

function newPeer(
  storeId: number,
  { region }: RegionView,
  find: FindStore,
  begun: metapb.Peer | undefined,
): metapb.Peer {
  const rival = region.peers.find((peer) => peer.storeId === storeId);
  if (rival !== undefined) throw impossible(`store ${storeId} already has peer ${rival.id} of region ${region.id}`);
  refuseSilentStore(storeId, find);
  return metapb.Peer.create({ id: begun?.storeId === storeId ? begun.id : 0, storeId });
}

function heir(selector: PeerSelector, view: RegionView, find: FindStore): metapb.Peer {
  const peer = selectPeer(selector, view);
  const name = `peer ${peer.id} on store ${peer.storeId}`;
  if (peer.id === view.leader?.id) throw impossible(`${name} leads region ${view.region.id} already`);
  if (peer.role === metapb.PeerRole.Learner) throw impossible(`${name} is a learner, which cannot lead`);
  if (view.pendingPeers.some(({ id }) => id === peer.id)) throw impossible(`${name} has not caught up yet`);
  if (view.downPeers.some((down) => down.peer?.id === peer.id)) throw impossible(`${name} does not answer its leader`);
  refuseSilentStore(peer.storeId, find);
  return peer;
}

function selectPeer(selector: PeerSelector, { region }: RegionView): metapb.Peer {
  const isIt = (peer: metapb.Peer): boolean =>
    'storeId' in selector ? peer.storeId === selector.storeId : peer.id === selector.peerId;
  const peer = region.peers.find(isIt);
  if (peer !== undefined) return peer;
  const members = region.peers.map(({ id, storeId }) => `peer ${id} on store ${storeId}`).join(', ');
  throw impossible(
    'storeId' in selector
      ? `store ${selector.storeId} has no peer of region ${region.id}, which has ${members}`
      : `region ${region.id} has no peer ${selector.peerId}; it has ${members}`,
  );
}

/** Refuses a removal after which too few voters would be there, which the leader would not carry out. */
function refuseLossOfMajority(peer: metapb.Peer, { downPeers, pendingPeers, region }: RegionView): void {
  const remaining = region.peers.filter(({ id, role }) => id !== peer.id && role === metapb.PeerRole.Voter);
  const name = `peer ${peer.id} on store ${peer.storeId}`;
  if (remaining.length === 0) throw impossible(`${name} is the last replica of region ${region.id}`);
  if (peer.role !== metapb.PeerRole.Voter) return;
  const missing = remaining.filter(({ id }) => {
    return downPeers.some((down) => down.peer?.id === id) || pendingPeers.some((pending) => pending.id === id);
  });
  const majority = Math.floor(remaining.length / 2) + 1;
  if (remaining.length - missing.length >= majority) return;
  const stores = missing.map(({ storeId }) => storeId).join(' and ');
  throw impossible(
    `without ${name}, region ${region.id} would have no majority: the replica on store ${stores} does not answer, or has not caught up; ` +
      'remove that one instead, or wait for it',
  );
}

function refuseSilentStore(storeId: number, find: FindStore): void {
  const view = find(storeId);
  if (view === undefined) throw impossible(`there is no store ${storeId}`);
  if (isInService(view)) return;
  const { Offline, Tombstone } = metapb.StoreState;
  if (view.store.state === Tombstone) throw impossible(`store ${storeId} was removed from the cluster`);
  if (view.store.state === Offline) throw impossible(`store ${storeId} is leaving the cluster`);
  throw impossible(
    view.silentMs === undefined
      ? `store ${storeId} has not been heard of since the scheduler started`
      : `store ${storeId} is ${view.liveness}: it was last heard of ${Math.round(view.silentMs / 1000)} s ago`,
  );
}

function checkSplitKeys(keys: readonly Uint8Array[], { neverMerges, region }: RegionView): void {
  if (neverMerges === true) {
    throw impossible(
      `region ${region.id} cannot be split: it holds the data of a state machine, such as coordination, which stay in one region`,
    );
  }
  if (keys.length > maxSplitCount) {
    throw new SchedulerError(
      'invalidArgument',
      `keys: a split takes at most ${maxSplitCount} keys, not ${keys.length}`,
    );
  }
  for (const [position, key] of keys.entries()) {
    if (!isStrictlyWithin(key, region)) {
      throw impossible(`split key ${position + 1} lies outside region ${region.id}, or is its first key`);
    }
    if (!mayBeBound(key))
      throw impossible(
        `split key ${position + 1} lies between the versions of a transactional key, which stay in one region`,
      );
    const previous = keys[position - 1];
    if (previous !== undefined && compareKeys(previous, key) >= 0) {
      throw new SchedulerError('invalidArgument', `keys[${position}]: keys must be distinct and in order`);
    }
  }
}

function impossible(message: string): SchedulerError {
  return new SchedulerError('impossible', message);
}
