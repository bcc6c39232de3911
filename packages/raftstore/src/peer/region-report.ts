import { flotillapb, type metapb, schedulerpb } from '@flotilla/protocol';
import { findPeer } from '@flotilla/region';
import { compareFitness } from './machine-fitness.ts';
import type { Replica } from './replica.ts';

/** The heartbeat by which a leader reports its region to the scheduler. Reads and writes are counted in one heartbeat only. */
export function regionHeartbeatOf(peer: Replica): schedulerpb.RegionHeartbeatRequest {
  const { size } = peer.sizeEstimate;
  return schedulerpb.RegionHeartbeatRequest.create({
    header: { clusterId: peer.context.clusterId },
    region: peer.region,
    leader: peer.meta,
    pendingPeers: pendingPeersOf(peer),
    unheardPeerIds: unheardPeerIdsOf(peer),
    unfitPeerIds: peer.region.peers.map(({ id }) => id).filter((id) => compareFitness(peer, id) < 0),
    downPeers: downPeersOf(peer),
    // The scheduler takes 0 for an unknown size and would never merge an empty region.
    approximateSize: size === undefined ? 0 : Math.max(1, size.bytes),
    approximateKeys: size?.keys ?? 0,
    term: peer.term,
    neverMerges: peer.context.machines.kinds.overlaps(peer.region),
    refusedOrder: peer.timetable.refusedOrder,
    flow: peer.flow.take(peer.context.runtime.clock.monotonicMs()),
  });
}

/** Members that the leader's log is not known to reach. They count for nothing until they have answered, or have got a snapshot. */
export function pendingPeersOf(peer: Replica): metapb.Peer[] {
  const matches = new Map(peer.node.status().progress.map(({ id, match }) => [id, match]));
  const { index } = peer.storage.truncated;
  return peer.region.peers.filter(({ id }) => id !== peer.meta.id && (matches.get(id) ?? 0) < index);
}

/** The pending members that the leader is still asking where their logs end. One that is silent for an election timeout counts as lagging. */
export function unheardPeerIdsOf(peer: Replica): number[] {
  if (peer.idleness.isAsleep) return [];
  const { index } = peer.storage.truncated;
  const { electionTicks } = peer.context.config;
  return peer.node
    .status()
    .progress.filter(({ id, inactiveTicks, match, next, state }) => {
      return (
        id !== peer.meta.id &&
        state === 'probe' &&
        match === 0 &&
        index > 0 &&
        next > index &&
        inactiveTicks < electionTicks
      );
    })
    .map(({ id }) => id);
}

/** Members that the leader has not heard of for long, and for how long, by its ticks. */
export function downPeersOf(peer: Replica): schedulerpb.DownPeer[] {
  const { maxPeerDownMs, tickIntervalMs } = peer.context.config;
  const down: schedulerpb.DownPeer[] = [];
  for (const { id, inactiveTicks } of peer.node.status().progress) {
    const member = id === peer.meta.id ? undefined : findPeer(peer.region, id);
    if (member === undefined) continue;
    // While the region hibernates its leader counts no ticks, and its members' stores speak for all of their peers.
    const silentTicks = peer.idleness.isAsleep ? peer.context.liveness.silentTicks(member.storeId) : 0;
    const downMs = Math.max(inactiveTicks, silentTicks) * tickIntervalMs;
    if (downMs >= maxPeerDownMs) down.push({ peer: member, downSeconds: Math.floor(downMs / 1000) });
  }
  return down;
}

/** The peer as `status` shows it. */
export function regionStatusOf(peer: Replica): flotillapb.RegionStatus {
  return flotillapb.RegionStatus.create({
    region: peer.region,
    peer: peer.meta,
    leader: peer.reportedLeader,
    leaderlessMs: peer.leaderlessMs,
    role: roles[peer.node.role],
    term: peer.term,
    commitIndex: peer.node.commit,
    appliedIndex: peer.appliedIndex,
    firstIndex: peer.storage.firstIndex(),
    lastIndex: peer.storage.lastIndex(),
    isInconsistent: peer.context.consistency.isInconsistent(peer.region),
    approximateSize: peer.sizeEstimate.size?.bytes ?? 0,
  });
}

const { RaftRole } = flotillapb;
const roles = {
  follower: RaftRole.Follower,
  preCandidate: RaftRole.PreCandidate,
  candidate: RaftRole.Candidate,
  leader: RaftRole.Leader,
} as const;
