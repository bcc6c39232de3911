import { type errorpb, raft_cmdpb } from '@flotilla/protocol';
import { isInitialized } from '@flotilla/region';
import { epochOfRequest } from '../apply/region-applier.ts';
import { checkDiskRoom } from '../disk/full-disk.ts';
import { checkMachineKeys } from '../machine/machine-check.ts';
import { isMergeCommand, isTakenWhileMerging, mergeUnderWay } from '../merge/merge-plan.ts';
import { mergeProposalRefusal } from '../merge/merge-proposal.ts';
import { failed, invalidRequest } from '../region-error.ts';
import type { Reply } from '../reply.ts';
import { splitAtBoundaries } from '../split/boundary-split.ts';
import { splitRequestsOf } from '../split/split-plan.ts';
import { checkSplit } from '../split/split-preparation.ts';
import { prepareCall } from './call-preparation.ts';
import { checkCommand, checkKeys } from './command-check.ts';
import { noteCommand } from './command-cost.ts';
import { transferLeader } from './leader-transfer.ts';
import { checkRoom, proposalRefusal, trackProposal } from './log-proposal.ts';
import { proposeMembership } from './membership-proposer.ts';
import { parseCommand } from './parse-command.ts';
import { checkReplicaRead, takeRead } from './read-admission.ts';
import type { Replica } from './replica.ts';

const { AdminCmdType } = raft_cmdpb;

/** Handles a command: a read waits for a ReadIndex round, a write is proposed, and a refused command is answered at once. */
export function handleCommand(peer: Replica, request: raft_cmdpb.RaftCmdRequest, reply: Reply): void {
  peer.idleness.noteUse();
  const error = takeCommand(peer, request, reply);
  if (error === undefined) return;
  peer.context.metrics.refusedProposals += 1;
  reply(failed(error, peer.term));
}

/** Takes a command, or tells why not; then the caller answers. */
function takeCommand(peer: Replica, request: raft_cmdpb.RaftCmdRequest, reply: Reply): errorpb.Error | undefined {
  const { context, isLeader, region } = peer;
  const { kinds } = context.machines;
  const command = parseCommand(request, context.config);
  if (request.header?.replicaRead === true && !isLeader && command.type === 'read') {
    noteCommand(peer, request, 'read', command.operations);
    return (
      checkReplicaRead(peer, request) ??
      checkMachineKeys(command.operations, region, kinds) ??
      takeRead(peer, { request, operations: command.operations, reply })
    );
  }
  const refusal = refusalAsLeader(peer, request);
  if (refusal !== undefined) return refusal;
  if (command.type === 'malformed') return command.error;
  if (command.type === 'admin') {
    if (peer.merge !== undefined && !isTakenWhileMerging(command.admin)) return mergeUnderWay();
    proposeWrites(peer);
    return takeAdmin(peer, request, command.admin, reply);
  }
  const outside = checkKeys(command.operations, region);
  if (outside !== undefined) return outside;
  if (peer.merge !== undefined) return mergeUnderWay();
  const machine = checkMachineKeys(command.operations, region, kinds);
  const [first] = command.operations;
  if (machine !== undefined) {
    if (first?.type === 'call') splitAtBoundaries(peer, kinds.ofKey(first.key));
    return machine;
  }
  noteCommand(peer, request, command.type, command.operations);
  if (command.type === 'read') return takeRead(peer, { request, operations: command.operations, reply });
  if (first?.type !== 'call') return checkDiskRoom(peer, request) ?? takeWrite(peer, request, reply);
  return prepareCall(peer, request, reply, (logged) => checkDiskRoom(peer, logged) ?? takeWrite(peer, logged, reply));
}

/** Why the peer cannot take a command as its region's leader. */
export function refusalAsLeader(peer: Replica, request: raft_cmdpb.RaftCmdRequest): errorpb.Error | undefined {
  const { context, isLeader, leader, meta, region, term } = peer;
  return checkCommand(request, {
    storeId: context.storeId,
    peerId: meta.id,
    region,
    regions: context.regions,
    isLeader: isLeader && isInitialized(region),
    leader,
    term,
  });
}

/** Has a write share an entry with others of this turn, where it can. */
function takeWrite(peer: Replica, request: raft_cmdpb.RaftCmdRequest, reply: Reply): errorpb.Error | undefined {
  const { maxBatchOperations } = peer.context.config;
  const refusal = checkRoom(peer, 0);
  if (refusal !== undefined) return refusal;
  if (peer.writes.add(request, reply, maxBatchOperations)) return undefined;
  proposeWrites(peer);
  return peer.writes.add(request, reply, maxBatchOperations) ? undefined : propose(peer, request, reply);
}

/**
 * With this many uncommitted entries, a leader holds back further writes that can still share an entry. Each entry
 * costs three stores a sync and several messages, so that many small ones are slower than a few that begin a little
 * later.
 */
const maxUncommitted = 2;

/** Proposes the gathered writes at the end of a turn, unless a commit is expected soon, which gives this peer another turn. */
export function proposeGathered(peer: Replica): void {
  const { isLeader, node, writes } = peer;
  const mostUnderWay = writes.isSmall ? 1 : maxUncommitted;
  if (isLeader && node.lastIndex - node.commit >= mostUnderWay && !writes.isFull) return;
  proposeWrites(peer);
}

/** Proposes the writes that have gathered. Called before anything else is proposed. */
export function proposeWrites(peer: Replica): void {
  const joined = peer.writes.take();
  if (joined === undefined) return;
  const refusal = propose(peer, joined.request, joined.reply);
  if (refusal === undefined) return;
  peer.context.metrics.refusedProposals += 1;
  joined.reply(failed(refusal, peer.term));
}

function takeAdmin(
  peer: Replica,
  request: raft_cmdpb.RaftCmdRequest,
  admin: raft_cmdpb.AdminRequest,
  reply: Reply,
): errorpb.Error | undefined {
  const { cmdType } = admin;
  if (cmdType === AdminCmdType.CompactLog && admin.compactLog !== undefined) return propose(peer, request, reply);
  if (cmdType === AdminCmdType.ChangePeer || cmdType === AdminCmdType.ChangePeerV2) {
    return proposeMembership(peer, request, admin, reply);
  }
  if (cmdType === AdminCmdType.ComputeHash || cmdType === AdminCmdType.VerifyHash) return propose(peer, request, reply);
  if (cmdType === AdminCmdType.TransferLeader && admin.transferLeader?.peer !== undefined) {
    return transferLeader(peer, admin.transferLeader.peer, reply);
  }
  if (isMergeCommand(admin)) {
    return mergeProposalRefusal(peer, epochOfRequest(request), admin) ?? propose(peer, request, reply);
  }
  const parts = splitRequestsOf(admin);
  if (parts !== undefined) return checkSplit(peer, epochOfRequest(request), parts) ?? propose(peer, request, reply);
  return invalidRequest('adminRequest.cmdType', 'not an admin command that this store knows');
}

function propose(peer: Replica, request: raft_cmdpb.RaftCmdRequest, reply: Reply): errorpb.Error | undefined {
  const data = raft_cmdpb.RaftCmdRequest.encode(request);
  const refusal = checkRoom(peer, data.length);
  if (refusal !== undefined) return refusal;
  // A follower reads the records of transactions only behind a watermark, and the leader announces its commit index with each.
  const outcome = request.header?.hasRecords === true ? peer.node.proposeQuietly(data) : peer.node.propose(data);
  if (outcome !== 'accepted') return proposalRefusal(peer);
  trackProposal(peer, request, reply);
  peer.sizeEstimate.noteDeletes(request.requests);
  return undefined;
}
