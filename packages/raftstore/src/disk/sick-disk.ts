// What a replica does while a disk is sick; `disk-health.ts` finds that out. A leader on a sick disk hands over (`peer/step-aside.ts`), which
// needs no write. A follower on a sick disk campaigns last, and sends its callers elsewhere. It goes on voting and taking entries as well as
// it can, because the region may lose another replica.
import { eraftpb, type errorpb, type raft_serverpb } from '@flotilla/protocol';
import type { Replica } from '../peer/replica.ts';
import { failed, notLeader, outcomeUnknown } from '../region-error.ts';

/** Why a replica on a sick disk refuses a command, or gives one up. */
export const sickDiskReason = "the store's disk hangs or is slow";

/** Whether a member is on another store whose disk is sick. */
export function isOnSickDisk(peer: Replica, memberId: number): boolean {
  const member = peer.findPeer(memberId);
  return member !== undefined && peer.context.diskHealth.isSickAt(member.storeId);
}

/**
 * Whether the log takes no more entries for now. A store whose disk is well makes its raft worker wait instead, but on a sick disk that wait
 * may never end, and the worker has to answer callers.
 */
export function isLogBackedUp({ context }: Replica): boolean {
  return context.diskHealth.isSick && context.logWriter.isBackedUp;
}

/** Whether the peer ignores a message that would wait in memory for a sick disk. The leader sends it again. */
export function cannotStore(peer: Replica, { message }: raft_serverpb.RaftMessage): boolean {
  return message?.msgType === eraftpb.MessageType.MsgAppend && isLogBackedUp(peer);
}

/** Leads readers and subscribers from a follower on a sick disk to its leader, since the follower would not keep up. */
export function refusalOfSickFollower({ context, isLeader, leader, regionId }: Replica): errorpb.Error | undefined {
  return context.diskHealth.isSick && !isLeader ? notLeader(regionId, leader) : undefined;
}

/**
 * Sends the callers of a follower on a sick disk to other replicas: its subscribers, and those whose commands it took while it led. The new
 * leader has probably committed these commands, but only applying them here would tell their results. Called at each tick.
 */
export function releaseFromSickDisk(peer: Replica): void {
  const { diskHealth, machines } = peer.context;
  if (!diskHealth.isSick || peer.isLeader) return;
  machines.get(peer.regionId)?.endFollowing();
  if (!diskHealth.isStalled) return;
  const result = failed(outcomeUnknown(sickDiskReason), peer.term);
  for (const { reply } of peer.proposals.drain()) reply(result);
  peer.outstanding.release(result);
}
