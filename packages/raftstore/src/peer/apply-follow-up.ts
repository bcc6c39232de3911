import type { metapb } from '@flotilla/protocol';
import type { ConfChange } from '@flotilla/raft';
import { findPeer } from '@flotilla/region';
import { unreachable } from '@flotilla/runtime';
import type { ApplyChange, ApplyResult } from '../apply/message.ts';
import { followMerge } from '../merge/merge-follow-up.ts';
import { followSplit } from '../split/split-follow-up.ts';
import { collectLog, compactSoonIfTooLong } from './log-compaction.ts';
import type { AppliedReplica } from './replica.ts';
import { advanceInstall } from './snapshot-installer.ts';
import { tombstoneNotice } from './tombstone-notice.ts';

type Applied = Extract<ApplyResult, { type: 'applied' }>;
type ConfChanged = Extract<ApplyChange, { type: 'confChange' }>;
type LogCompacted = Extract<ApplyChange, { type: 'compactLog' }>;

/** Handles an apply result: follows its changes, then tells the raft core, then runs the reads that waited for it. */
export function handleApplied(peer: AppliedReplica, result: Applied): void {
  peer.appliedIndex = result.index;
  peer.appliedTerm = result.term;
  peer.storage.applied(result.index);
  peer.sizeEstimate.noteWritten(result.writtenBytes);
  peer.flow.noteWritten(result.writtenBytes, result.writtenKeys, peer.isLeader && result.term === peer.term);
  compactSoonIfTooLong(peer);
  for (const change of result.changes) {
    followChange(peer, change);
    if (peer.isDestroying) return;
  }
  for (const response of result.responses) peer.deliver(response);
  peer.runReads();
  if (peer.install?.step === 'drain' && peer.outstanding.isIdle) advanceInstall(peer, 'drain');
}

function followChange(peer: AppliedReplica, change: ApplyChange): void {
  switch (change.type) {
    case 'confChange':
      followConfChange(peer, change);
      return;
    case 'confChangeRefused':
      peer.node.applyConfChange(noChange);
      return;
    case 'compactLog':
      followCompaction(peer, change);
      return;
    case 'split':
      followSplit(peer, change);
      return;
    case 'merge':
      followMerge(peer, change);
      return;
    default:
      unreachable(change, 'apply change');
  }
}

/** An empty change, which the core is given in place of one that was refused. */
const noChange: ConfChange = {
  transition: 'auto',
  steps: [{ kind: 'update', nodeId: 0 }],
  context: new Uint8Array(0),
};

function followConfChange(peer: AppliedReplica, { confChange, region }: ConfChanged): void {
  const { context, meta } = peer;
  const wasLeader = peer.isLeader;
  const removed = peer.region.peers.filter(({ id }) => findPeer(region, id) === undefined);
  peer.region = region;
  context.regions.update({ region });
  for (const { id } of removed) peer.introduced.delete(id);
  peer.node.applyConfChange(confChange);
  peer.lease?.end(peer.node);
  peer.logger.debug('the region changed its members', { peers: region.peers, confVer: region.regionEpoch?.confVer });
  if (findPeer(region, meta.id) === undefined) {
    peer.destroy('removed from its region');
  } else if (wasLeader) {
    peer.timetable.heartbeatSoon();
    for (const gone of removed) sayFarewell(peer, gone);
  }
}

/**
 * Tells a peer that it was removed. It would take long to find out by itself: a learner never asks for votes, and a
 * removed voter is not told of the commit.
 */
function sayFarewell(peer: AppliedReplica, gone: metapb.Peer): void {
  const { context, meta, region, regionId } = peer;
  context.send(tombstoneNotice({ regionId, fromPeer: gone, toPeer: meta }, region.regionEpoch));
}

function followCompaction(peer: AppliedReplica, change: LogCompacted): void {
  peer.context.metrics.logCompactions += 1;
  peer.storage.compact(change.truncated);
  collectLog(peer);
}
