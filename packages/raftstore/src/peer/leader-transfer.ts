import { type errorpb, type metapb, raft_cmdpb } from '@flotilla/protocol';
import type { ProgressStatus } from '@flotilla/raft';
import { findPeer, mayLead } from '@flotilla/region';
import { isOnFullDisk } from '../disk/full-disk.ts';
import { isOnSickDisk } from '../disk/sick-disk.ts';
import { invalidRequest, serverIsBusy } from '../region-error.ts';
import type { Reply } from '../reply.ts';
import { compareFitness } from './machine-fitness.ts';
import type { Replica } from './replica.ts';
import { isUnfitAt } from './unfit-store.ts';

/**
 * Hands leadership to another peer, or tells why not. Answered at once: a transfer leaves no entry behind, and whether it
 * works shows in who leads next. Proposals are refused meanwhile, for an election timeout at most.
 */
export function transferLeader(peer: Replica, target: metapb.Peer, reply: Reply): errorpb.Error | undefined {
  const refusal = target.id === peer.meta.id ? undefined : checkTarget(peer, target.id);
  if (refusal !== undefined) return refusal;
  peer.node.transferLeader(target.id);
  reply({
    response: raft_cmdpb.RaftCmdResponse.create({
      header: raft_cmdpb.RaftResponseHeader.create({ currentTerm: peer.term }),
      adminResponse: raft_cmdpb.AdminResponse.create({
        cmdType: raft_cmdpb.AdminCmdType.TransferLeader,
        transferLeader: raft_cmdpb.TransferLeaderResponse.create(),
      }),
    }),
  });
  return undefined;
}

/** Whether the peer has many committed entries yet to apply, as after an absence. As a leader it would serve only after them. */
export function isBehind(peer: Replica): boolean {
  return peer.node.commit - peer.appliedIndex > peer.context.config.maxTransferLagEntries;
}

/** A voter that could serve at once as the leader. */
export function readySuccessor(peer: Replica): number | undefined {
  return successorsOf(peer).find(({ id }) => checkTarget(peer, id) === undefined)?.id;
}

/** A voter that could serve the region's machine better than this leader does. */
export function fitterSuccessor(peer: Replica): number | undefined {
  if (!peer.region.peers.some(({ id }) => compareFitness(peer, id) > 0)) return undefined;
  return ableVotersOf(peer).find(({ id }) => compareFitness(peer, id) > 0 && !isOnSickDisk(peer, id))?.id;
}

/** The voter that could lead soonest: alive, in no need of a snapshot, not behind in applying, and with most of the log. */
export function bestSuccessor(peer: Replica): number | undefined {
  let best: ProgressStatus | undefined;
  const successors = successorsOf(peer);
  const ready = successors.filter(({ id }) => !peer.membersBehind.has(id));
  for (const progress of ready.length > 0 ? ready : successors) {
    if (best === undefined || progress.match > best.match) best = progress;
  }
  return best?.id;
}

/** Of the voters that could lead, the next one after `id` in turn. */
export function successorAfter(peer: Replica, id: number): number | undefined {
  const ids = successorsOf(peer).map((progress) => progress.id);
  ids.sort((left, right) => left - right);
  return ids.find((one) => one > id) ?? ids[0];
}

/** Whether the other voters that are alive and on healthy disks are a majority, and so can elect a leader without this peer's vote. */
export function areOthersEnough(peer: Replica): boolean {
  const { membership, progress } = peer.node.status();
  const isHealthy = (each: ProgressStatus): boolean =>
    each.id !== peer.meta.id && isAlive(peer, each) && !isOnSickDisk(peer, each.id);
  const healthy = new Set(progress.filter(isHealthy).map(({ id }) => id));
  return [membership.incoming, membership.outgoing].every(
    (voters) => voters.length === 0 || 2 * voters.filter((id) => healthy.has(id)).length > voters.length,
  );
}

/** A voter on an unfit store is the last resort of a leader that cannot stay. A starved store still serves, so it also stands in for a leader that does not. */
function successorsOf(peer: Replica): ProgressStatus[] {
  const able = ableVotersOf(peer);
  const healthy = able.filter(
    ({ id }) => !isUnfitAt(peer.context, peer.findPeer(id)?.storeId) && compareFitness(peer, id) >= 0,
  );
  if (healthy.length > 0) return healthy;
  if (peer.node.mustHandOver) return able;
  const { cpuHealth, disk, diskHealth } = peer.context;
  const isMerelyStarved = cpuHealth.isStarved && !diskHealth.isSick && !disk.isFull && !peer.isDamaged;
  return isMerelyStarved ? [] : able.filter(({ id }) => !isOnSickDisk(peer, id));
}

function ableVotersOf(peer: Replica): ProgressStatus[] {
  return peer.node.status().progress.filter((progress) => {
    const member = findPeer(peer.region, progress.id);
    if (member === undefined || member.id === peer.meta.id || !mayLead(member)) return false;
    if (isOnFullDisk(peer, member.id) || peer.context.stopping.has(member.storeId)) return false;
    return isAlive(peer, progress) && !needsSnapshot(peer, progress) && !peer.damagedMembers.has(progress.id);
  });
}

function checkTarget(peer: Replica, targetId: number): errorpb.Error | undefined {
  const field = 'adminRequest.transferLeader.peer';
  const member = findPeer(peer.region, targetId);
  if (member === undefined) return invalidRequest(field, `region ${peer.regionId} has no peer ${targetId}`);
  if (!mayLead(member)) return invalidRequest(field, `peer ${targetId} is not a voter, or is about to lose its vote`);
  const progress = peer.node.status().progress.find(({ id }) => id === targetId);
  if (progress === undefined)
    return serverIsBusy(`peer ${targetId} is not among the members that this leader replicates to yet`);
  if (!isAlive(peer, progress)) return serverIsBusy(`peer ${targetId} has not been heard of lately`);
  if (needsSnapshot(peer, progress)) return serverIsBusy(`peer ${targetId} needs a snapshot first`);
  if (peer.damagedMembers.has(targetId)) return serverIsBusy(`peer ${targetId} is damaged and has to be rebuilt first`);
  if (isOnSickDisk(peer, targetId)) return serverIsBusy(`peer ${targetId} is on a disk that hangs or is slow`);
  if (compareFitness(peer, targetId) < 0)
    return serverIsBusy(`peer ${targetId} is on a node that cannot run the region's machine`);
  const { stopping } = peer.context;
  if (stopping.has(member.storeId)) return serverIsBusy(`peer ${targetId} is on a store that stops`);
  // A successor that lags still serves sooner than one that has to be elected.
  if (stopping.isStopping) return undefined;
  if (peer.context.cpuHealth.isStarvedAt(member.storeId))
    return serverIsBusy(`peer ${targetId} is starved of CPU time`);
  if (peer.membersBehind.has(targetId)) return serverIsBusy(`peer ${targetId} has many entries yet to apply`);
  const lag = peer.node.lastIndex - progress.match;
  if (lag <= peer.context.config.maxTransferLagEntries) return undefined;
  return serverIsBusy(`peer ${targetId} is ${lag} entries behind`);
}

/** Whether something came from the peer within an election timeout: by then a quorum check would count it as lost. */
function isAlive(peer: Replica, { inactiveTicks }: ProgressStatus): boolean {
  return inactiveTicks <= peer.context.config.electionTicks;
}

function needsSnapshot(peer: Replica, { match, state }: ProgressStatus): boolean {
  return state === 'snapshot' || match < peer.storage.truncated.index;
}
