import { eraftpb, raft_serverpb } from '@flotilla/protocol';
import { draftMessage } from '@flotilla/raft';
import { epochOf, findPeer, isEpochStale } from '@flotilla/region';
import { readSnapshotContent } from '../snapshot/snapshot-content.ts';
import { reserveRange } from './range-reservation.ts';
import type { Replica } from './replica.ts';
import { resumeInstall } from './snapshot-installer.ts';
import { tombstoneNotice } from './tombstone-notice.ts';

/**
 * Requests a new snapshot when the files of the one being installed turn out to be damaged.
 *
 * The peer's log already ends at that snapshot and its vote counts, so for raft it lacks nothing and no leader would
 * send it another. So every election timeout it asks all members, outside the raft protocol, for a snapshot of at least
 * the same index, and the leader answers. A snapshot of the same index fills in the files; a later one takes the usual
 * way through the core.
 *
 * Until it has its data the peer votes for nobody, and the others may be too few to elect a leader without it. So a
 * member that knows no leader answers too: what a member has applied is committed, whoever leads.
 */
export function askForSnapshot(peer: Replica): void {
  const { install, context, meta, regionId } = peer;
  if (install?.needsNewFiles !== true || peer.isDestroying) return;
  for (const toPeer of install.region.peers) {
    if (toPeer.id === meta.id) continue;
    context.send(
      raft_serverpb.RaftMessage.create({
        regionId,
        fromPeer: meta,
        toPeer,
        regionEpoch: install.region.regionEpoch,
        wantedSnapshotIndex: install.index,
      }),
    );
  }
  peer.timetable.retryAfter(context.config.electionTicks, () => {
    if (peer.install === install) askForSnapshot(peer);
  });
}

/** Sends the snapshot that a member asks for, once there is one; the member asks again until it has it. */
export function answerSnapshotRequest(peer: Replica, message: raft_serverpb.RaftMessage): void {
  const { context, region, regionId, storage } = peer;
  const { fromPeer, wantedSnapshotIndex } = message;
  if (fromPeer === undefined || (!peer.isLeader && peer.node.hasLeader)) return;
  if (findPeer(region, fromPeer.id) === undefined) {
    if (isEpochStale(epochOf(message), epochOf(region))) {
      context.send(tombstoneNotice(message, region.regionEpoch));
    }
    return;
  }
  if (context.snapshots.isSending(regionId, fromPeer.id)) return;
  const truncatedIndex = Math.max(storage.truncated.index, wantedSnapshotIndex);
  const snapshot = peer.snapshotSource.get({ truncatedIndex, epoch: epochOf(region) });
  if (snapshot === undefined) return;
  const answer = draftMessage('MsgSnap', fromPeer.id);
  answer.from = peer.meta.id;
  answer.term = peer.term;
  answer.snapshot = snapshot;
  peer.logger.info('sending a snapshot to a peer that has lost its data', { toPeer: fromPeer, wantedSnapshotIndex });
  peer.send(answer);
}

/**
 * Whether the core is to take the message of a peer that is resuming: only a later snapshot than the one whose files were
 * damaged. A snapshot of the same index is taken in here.
 */
export function takeReplacement(peer: Replica, message: raft_serverpb.RaftMessage): boolean {
  const raft = message.message;
  if (raft?.msgType !== eraftpb.MessageType.MsgSnapshot) return false;
  const { install } = peer;
  const { index = 0 } = raft.snapshot?.metadata ?? {};
  const isWanted = install?.needsNewFiles === true && index >= install.index && raft.term >= peer.term;
  if (!isWanted || readSnapshotContent(raft) === undefined || !reserveRange(peer, raft)) {
    peer.context.snapshots.release(message);
    return false;
  }
  if (index > install.index) return true;
  install.needsNewFiles = false;
  resumeInstall(peer);
  return false;
}
