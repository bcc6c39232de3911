import { type errorpb, raft_cmdpb, type schedulerpb } from '@flotilla/protocol';
import { epochOf, findPeer, isSameEpoch } from '@flotilla/region';
import { adminCommand } from '../admin-command.ts';
import type { Reply } from '../reply.ts';
import { awaitsSplit } from '../split/split-before-copy.ts';
import { prepareSplit } from '../split/split-preparation.ts';
import { handleCommand } from './command-proposer.ts';
import type { Replica } from './replica.ts';

/*
 * The scheduler repeats an order until a heartbeat shows it done, and does nothing else with the region meanwhile. So a leader
 * that refuses an order says so in its next heartbeat.
 */

/** Whether an answer of the scheduler asks the peer for anything new. */
export function isOrder(peer: Replica, response: schedulerpb.RegionHeartbeatResponse): boolean {
  if (isCurrent(peer, response) && peer.sizeEstimate.growth?.isNews(response.mayGrow === true)) return true;
  return response.splitRegion !== undefined || adminRequestOf(response) !== undefined;
}

/** Carries out an order of the scheduler, or notes why not. */
export function followOrder(peer: Replica, order: schedulerpb.RegionHeartbeatResponse): void {
  const { regionId, regionEpoch, splitRegion, targetPeer } = order;
  const reply: Reply = ({ response }) => {
    const error = response.header?.error;
    if (error !== undefined) noteRefusal(peer, order, error);
  };
  if (isCurrent(peer, order)) peer.sizeEstimate.allowGrowth(order.mayGrow === true);
  // The scheduler then places each part by itself, within its limits.
  if (addsMember(peer, order) && awaitsSplit(peer)) return;
  const admin = adminRequestOf(order);
  if (admin !== undefined) handleCommand(peer, adminCommand({ regionId, regionEpoch, peer: targetPeer }, admin), reply);
  else if (splitRegion !== undefined) prepareSplit(peer, regionEpoch, splitRegion.keys, reply);
}

function addsMember(peer: Replica, order: schedulerpb.RegionHeartbeatResponse): boolean {
  const member = order.changePeer?.peer;
  return member !== undefined && isCurrent(peer, order) && findPeer(peer.region, member.id) === undefined;
}

function noteRefusal(peer: Replica, order: schedulerpb.RegionHeartbeatResponse, error: errorpb.Error): void {
  const { operatorId = 0, operatorStep = 0 } = order;
  // The refusal of an order without an operator could end nothing, and each heartbeat would bring the same order.
  if (operatorId === 0 || error.outcomeUnknown !== undefined || !isCurrent(peer, order)) return;
  const isFinal = (error.invalidRequest ?? error.keyNotInRegion ?? error.raftEntryTooLarge) !== undefined;
  const reason = error.invalidRequest?.reason ?? error.serverIsBusy?.reason ?? error.message;
  peer.timetable.refusedOrder = { operatorId, operatorStep, reason, isFinal };
  if (isFinal) peer.timetable.heartbeatSoon();
}

/** Whether the order was given to the leader and for the region of now. Otherwise the next heartbeat corrects the scheduler. */
function isCurrent(peer: Replica, order: schedulerpb.RegionHeartbeatResponse): boolean {
  return peer.isLeader && order.targetPeer?.id === peer.meta.id && isSameEpoch(epochOf(order), epochOf(peer.region));
}

function adminRequestOf(response: schedulerpb.RegionHeartbeatResponse): Partial<raft_cmdpb.AdminRequest> | undefined {
  const { AdminCmdType } = raft_cmdpb;
  const { changePeer, changePeerV2, mergeRegion, transferLeader } = response;
  if (changePeer?.peer !== undefined) return { cmdType: AdminCmdType.ChangePeer, changePeer };
  if (changePeerV2 !== undefined) return { cmdType: AdminCmdType.ChangePeerV2, changePeerV2 };
  if (transferLeader?.peer !== undefined) return { cmdType: AdminCmdType.TransferLeader, transferLeader };
  if (mergeRegion?.target !== undefined) {
    return { cmdType: AdminCmdType.PrepareMerge, prepareMerge: { target: mergeRegion.target } };
  }
  return undefined;
}
