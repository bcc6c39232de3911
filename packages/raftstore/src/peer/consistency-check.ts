import { raft_cmdpb, raft_serverpb } from '@flotilla/protocol';
import { adminCommand } from '../admin-command.ts';
import { hashMessage } from '../consistency/hash-message.ts';
import { wake } from '../hibernation/waking.ts';
import { ignoreReply } from '../reply.ts';
import { handleCommand } from './command-proposer.ts';
import type { Replica } from './replica.ts';

const { AdminCmdType } = raft_cmdpb;

/** A command that makes every replica of a region hash its data: at full speed, or in the background at its store's rate. */
export function computeHashCommand(
  regionId: number,
  leader: Replica | undefined,
  isBackground = false,
): raft_cmdpb.RaftCmdRequest {
  const isLarge = leader?.sizeEstimate.mayHaveGrown || undefined;
  return adminCommand({ regionId }, { cmdType: AdminCmdType.ComputeHash, computeHash: { isBackground, isLarge } });
}

/** Whether a replica has data and others to compare them with, and nothing under way that the comparison would disturb. */
export function mayCompare(peer: Replica | undefined): boolean {
  if (peer === undefined || peer.region.peers.length < 2 || peer.leader === undefined) return false;
  const { consistency, disk } = peer.context;
  const isBusy = peer.isDestroying || peer.install !== undefined || peer.merge !== undefined;
  return !isBusy && !disk.isFull && !consistency.isChecking(peer.regionId);
}

/** It is this replica's turn to be compared: a leader begins that, and any other replica asks its leader to. */
export function beginComparison(peer: Replica): void {
  const { appliedIndex: index, context, leader, meta, region } = peer;
  if (peer.isLeader) {
    if (peer.idleness.isAsleep) wake(peer);
    handleCommand(peer, computeHashCommand(peer.regionId, peer, true), ignoreReply);
  } else if (leader !== undefined) {
    context.send(hashMessage(region, meta, leader, { type: raft_serverpb.HashMessageType.Wanted, index }));
  }
}

/** A comparison has ended. A leader puts the hash into the log, where every replica finds it, even one that has missed the offers. */
export function announceHash(peer: Replica, index: number, hash: Uint8Array): void {
  if (!peer.isLeader) return;
  if (peer.idleness.isAsleep) wake(peer);
  const request = adminCommand(
    { regionId: peer.regionId },
    { cmdType: AdminCmdType.VerifyHash, verifyHash: { index, hash } },
  );
  handleCommand(peer, request, ignoreReply);
}
