import { type metapb, raft_cmdpb, raft_serverpb } from '@flotilla/protocol';
import { epochOf, findPeerOnStore, isEpochStale, isSameEpoch } from '@flotilla/region';
import { type AdminTarget, adminCommand } from '../admin-command.ts';
import { handleCommand } from '../peer/command-proposer.ts';
import { sendExtra } from '../peer/extra-message.ts';
import type { Replica } from '../peer/replica.ts';
import { ignoreReply } from '../reply.ts';
import { covers, mayTakeSource } from './merge-plan.ts';
import { possibleStarts } from './possible-starts.ts';

type MergeState = raft_serverpb.MergeState;

const { AdminCmdType } = raft_cmdpb;
const { ExtraMessageType } = raft_serverpb;

/*
 * What brings a merge that has been prepared to its end, on every replica of the source: the leader gathers that all replicas have
 * applied the preparation, or gives the merge up; whoever has the target's leader on its store hands it the commit.
 */

/** Called at each tick: repeats merge messages that may have been lost. */
export function tickMerge(peer: Replica): void {
  if (peer.merge === undefined) return;
  const { mergeProgress } = peer;
  mergeProgress.gatheredTicks = peer.isLeader ? mergeProgress.gatheredTicks + 1 : 0;
  mergeProgress.ticksSinceAsk += 1;
  if (mergeProgress.retry.pass()) advanceMerge(peer);
}

/** Takes the next step of the merge. Called as soon as a step has been applied, and every few ticks. */
export function advanceMerge(peer: Replica): void {
  const { merge, mergeProgress } = peer;
  if (merge === undefined) return;
  mergeProgress.retry.restart();
  mergeProgress.follow(merge.prepareIndex);
  if (merge.isSealed) finish(peer, merge);
  else if (peer.isLeader) gather(peer, merge);
  if (!mayTakeSource(peer.context.regions.getById(targetOf(merge).id)?.region, merge)) askWhetherMerged(peer);
}

/** Takes in what another replica says of the merge. */
export function handleMergeMessage(peer: Replica, from: metapb.Peer, extra: raft_serverpb.ExtraMessage): void {
  const { type, index } = extra;
  const { merge } = peer;
  if (merge === undefined || merge.prepareIndex !== index) return;
  if (type === ExtraMessageType.MergeCheck) {
    if (isReady(peer, merge)) sendExtra(peer, from, ExtraMessageType.MergeReady, index);
  } else if (peer.isLeader && !merge.isSealed) {
    peer.mergeProgress.follow(index);
    peer.mergeProgress.noteReady(from.id);
    sealIfReady(peer, merge);
  }
}

function gather(peer: Replica, merge: MergeState): void {
  const { mergeProgress } = peer;
  // Nobody can use the region meanwhile, so a replica that does not answer is not waited for.
  if (mergeProgress.gatheredTicks > peer.context.config.electionTicks * 2 || !hasFreeTarget(peer, merge)) {
    mergeProgress.gatheredTicks = 0;
    rollBack(peer, merge, false);
    return;
  }
  for (const member of mergeProgress.missing(peer.region.peers, peer.meta.id)) {
    sendExtra(peer, member, ExtraMessageType.MergeCheck, merge.prepareIndex);
  }
  sealIfReady(peer, merge);
}

/**
 * Whether this replica agrees to seal the merge. Merges form no chains: a sealed source is opened again only when it sees its target
 * changed, and it cannot see a target that has been merged away.
 */
function isReady(peer: Replica, merge: MergeState): boolean {
  return hasFreeTarget(peer, merge) && !peer.context.isMergeTarget(peer.regionId);
}

/**
 * Whether the target's member on this store has its data, and is not being merged itself. One that is still waiting for a snapshot from before
 * the merge would come to the commit after the source's replica has been deleted as left over.
 */
function hasFreeTarget({ context }: Replica, merge: MergeState): boolean {
  const { regions, storeId } = context;
  const target = targetOf(merge);
  if (context.mergeTargetOf(target.id) !== undefined) return false;
  const known = regions.getById(target.id)?.region;
  return known !== undefined && findPeerOnStore(known, storeId)?.id === findPeerOnStore(target, storeId)?.id;
}

function sealIfReady(peer: Replica, merge: MergeState): void {
  const { prepareIndex } = merge;
  if (!isReady(peer, merge)) return;
  if (peer.mergeProgress.missing(peer.region.peers, peer.meta.id).length > 0) return;
  const { SealMerge: cmdType } = AdminCmdType;
  handleCommand(peer, adminCommand(aimOf(peer), { cmdType, sealMerge: { prepareIndex } }), ignoreReply);
}

function finish(peer: Replica, merge: MergeState): void {
  const { context, region } = peer;
  const target = targetOf(merge);
  const known = context.regions.getById(target.id)?.region;
  if (known === undefined) return;
  if (isSameEpoch(epochOf(known), epochOf(target))) {
    const aim = {
      regionId: target.id,
      regionEpoch: target.regionEpoch,
      peer: findPeerOnStore(known, context.storeId),
    };
    const { CommitMerge: cmdType } = AdminCmdType;
    const commitMerge = { source: region, prepareIndex: merge.prepareIndex };
    // A replica of the target that does not lead refuses; the source has one beside the leader's, too.
    context.command(target.id, adminCommand(aim, { cmdType, commitMerge }));
  } else if (peer.isLeader && isEpochStale(epochOf(target), epochOf(known)) && !covers(known, region)) {
    // Only a later epoch shows that no commit can take effect. This store's replica of the target may also be behind.
    rollBack(peer, merge, true);
  }
}

function rollBack(peer: Replica, { prepareIndex }: MergeState, hasTargetChanged: boolean): void {
  peer.logger.info('a merge is given up', { hasTargetChanged });
  const { RollbackMerge: cmdType } = AdminCmdType;
  const rollbackMerge = { prepareIndex, hasTargetChanged };
  handleCommand(peer, adminCommand(aimOf(peer), { cmdType, rollbackMerge }), ignoreReply);
}

/**
 * The target's replica was removed from this store before it had heard of the merge, or a raft snapshot has taken it past the merge and
 * past a split that gave the range away again. The scheduler knows whether the merge was committed elsewhere; then this replica is the
 * rest of a region that is no more.
 */
function askWhetherMerged(peer: Replica): void {
  if (peer.mergeProgress.ticksSinceAsk < peer.context.config.electionTicks) return;
  peer.mergeProgress.ticksSinceAsk = 0;
  const { meta, region, regionId } = peer;
  const { confVer } = epochOf(region);
  const ask = { regionId, peerId: meta.id, confVer, starts: possibleStarts(peer) };
  peer.context.scheduler.send({ type: 'askMembership', ask });
}

function targetOf({ target }: MergeState): metapb.Region {
  if (target === undefined) throw new TypeError('a merge has a target');
  return target;
}

function aimOf({ meta, region, regionId }: Replica): AdminTarget {
  return { regionId, peer: meta, regionEpoch: region.regionEpoch };
}
