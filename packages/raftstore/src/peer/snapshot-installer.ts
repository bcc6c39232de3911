import type { metapb } from '@flotilla/protocol';
import type { Message } from '@flotilla/raft';
import { epochOf, isInitialized } from '@flotilla/region';
import { assert, unreachable } from '@flotilla/runtime';
import { covers } from '../merge/merge-plan.ts';
import { failed, outcomeUnknown } from '../region-error.ts';
import type { RegionTaskResult } from '../region-worker/message.ts';
import { decodeSnapshotContent } from '../snapshot/snapshot-content.ts';
import { deleteGivenUp } from './given-up-range.ts';
import { holdRange } from './range-reservation.ts';
import type { AppliedReplica } from './replica.ts';
import type { InstallStep, SnapshotInstall } from './snapshot-install.ts';

/** Starts installing the snapshot that an append carries. */
export function beginInstall(peer: AppliedReplica, message: Message): void {
  const { snapshot, term, vote, commit } = message;
  assert(snapshot !== undefined && message.entries.length === 0, 'a snapshot comes alone', { regionId: peer.regionId });
  const content = decodeSnapshotContent(snapshot.data);
  assert(content !== undefined, 'a snapshot is checked before the core sees it', { regionId: peer.regionId });
  const { index, term: snapshotTerm } = snapshot.metadata;
  peer.install = {
    step: 'drain',
    region: content.region,
    index,
    term: snapshotTerm,
    hardState: { term, vote, commit },
    message,
    needsNewFiles: false,
    held: [],
  };
  holdRange(peer, content.region);
  peer.context.snapshots.beginApply({ direction: 'rev', regionId: peer.regionId, term: snapshotTerm, index });
  // Entries up to the snapshot are committed, but whose they are was not seen here.
  for (const { reply } of peer.proposals.drain(index)) {
    reply(failed(outcomeUnknown('a snapshot took the place of the log'), peer.term));
  }
  if (peer.outstanding.isIdle) advanceInstall(peer, 'drain');
}

/**
 * Gives up the log and the data of a replica that has applied all of its log. The replica takes the first steps of an installation at
 * its own applied index, and then asks for the files.
 */
export function beginRebuild(peer: AppliedReplica): void {
  const { appliedIndex: index, region, storage } = peer;
  const term = storage.term(index);
  assert(typeof term === 'number', 'the log has its last entry', { regionId: peer.regionId, index });
  const { hardState } = storage;
  peer.install = {
    step: 'drain',
    region,
    index,
    term,
    hardState,
    message: undefined,
    needsNewFiles: false,
    isRebuild: true,
    held: [],
  };
  advanceInstall(peer, 'drain');
}

/**
 * Resumes a snapshot installation that the end of the process interrupted, at the step `replaceData`: the log was
 * emptied when the region was loaded.
 */
export function resumeInstall(peer: AppliedReplica): void {
  const { install, context, regionId } = peer;
  assert(install !== undefined, 'there is a snapshot to go on with', { regionId });
  context.reservedRegions.set(regionId, install.region);
  context.snapshots.beginApply({ direction: 'rev', regionId, term: install.term, index: install.index });
  replaceData(peer, install);
}

/** A step is done: begins the next one. Ignored when the peer is not at that step. */
export function advanceInstall(peer: AppliedReplica, done: InstallStep): void {
  const { install } = peer;
  if (install === undefined || install.step !== done || peer.isDestroying) return;
  switch (done) {
    case 'drain':
      install.step = 'begin';
      begin(peer, install);
      return;
    case 'begin':
      install.step = 'resetLog';
      endMerged(peer, install);
      resetLog(peer, install);
      return;
    case 'resetLog':
      install.step = 'replaceData';
      if (install.isRebuild === true) awaitFiles(peer, install);
      else replaceData(peer, install);
      return;
    case 'replaceData':
      install.step = 'finish';
      peer.context.apply({ type: 'finishSnapshot', regionId: peer.regionId });
      return;
    case 'finish':
      finish(peer, install);
      return;
    default:
      unreachable(done, 'install step');
  }
}

/** The data could not be put in place, though the files may be good: the region is neither old nor new until it works. */
export function failInstall(peer: AppliedReplica, result: Extract<RegionTaskResult, { type: 'failed' }>): void {
  const { install } = peer;
  if (install?.step !== 'replaceData' || install.index !== result.index || install.needsNewFiles) return;
  const { code, message: reason } = result;
  peer.logger.error('a snapshot could not be applied; the region is out of service until it can', { code, reason });
  peer.timetable.retryAfter(peer.context.config.electionTicks, () => {
    if (peer.install === install) replaceData(peer, install);
  });
}

/** Handles damaged files, before any data were deleted: discards the files, and what the core holds back behind them. */
export function discardInstall(peer: AppliedReplica, result: Extract<RegionTaskResult, { type: 'damaged' }>): void {
  const { install, context, regionId } = peer;
  const { index, code, message: reason } = result;
  if (install?.step !== 'replaceData' || install.index !== index || install.needsNewFiles) return;
  peer.logger.error('a received snapshot is damaged; another one is asked for', { index, code, reason });
  context.metrics.snapshotsDamaged += 1;
  context.snapshots.endApply({ regionId });
  awaitFiles(peer, install);
}

function awaitFiles({ context, regionId }: AppliedReplica, install: SnapshotInstall): void {
  context.reloadPeer(regionId, { ...install, needsNewFiles: true, message: undefined, held: [] });
}

/**
 * Gives up the installation of a peer that ends: its files go, and so do the data in the snapshot's range, which no region will
 * own. The region worker keeps order, so it deletes them after it has written them and before it takes in another snapshot.
 */
export function abandonInstall(peer: AppliedReplica): void {
  const { install, context, regionId } = peer;
  if (install === undefined) return;
  peer.install = undefined;
  context.snapshots.endApply({ regionId });
  const { region, step } = install;
  // The peer's own range is deleted once its tombstone is durable.
  if (step === 'drain' || step === 'begin' || (peer.isInitialized && covers(peer.region, region))) return;
  context.deleteRange(regionId, region);
}

function begin(peer: AppliedReplica, install: SnapshotInstall): void {
  const { region, index, term } = install;
  const { context, regionId, meta } = peer;
  context.apply({
    type: 'beginSnapshot',
    regionId,
    peerId: meta.id,
    region,
    index,
    term,
    merged: mergedInto(peer, region),
  });
}

/** The regions that a snapshot's range has taken in, whose replicas here have not heard of the merge. Their data are replaced too. */
function mergedInto({ context }: AppliedReplica, { id, startKey, endKey }: metapb.Region): metapb.Region[] {
  return context.regions
    .overlapping(startKey, endKey)
    .map(({ region }) => region)
    .filter((region) => region.id !== id);
}

/** Ends the replicas of the merged regions. Their logs and data may go only after `begin` has made their tombstones durable. */
function endMerged(peer: AppliedReplica, { region }: SnapshotInstall): void {
  for (const source of mergedInto(peer, region)) {
    peer.context.endMerged(source.id, region);
    deleteGivenUp(peer, source, region);
  }
}

function resetLog(peer: AppliedReplica, install: SnapshotInstall): void {
  const { regionId, meta, storage } = peer;
  const { index, term, hardState } = install;
  const effect = { regionId, message: { type: 'logReset', peerId: meta.id } } as const;
  peer.context.logWriter.add(effect, true, (batch) => storage.reset(batch, index, term, hardState));
}

function replaceData(peer: AppliedReplica, install: SnapshotInstall): void {
  const { region, index, term } = install;
  const task = { type: 'apply', regionId: peer.regionId, region, index, term } as const;
  if (peer.context.scheduleRegionTask(task)) return;
  peer.timetable.retrySoon(() => {
    if (peer.install === install) replaceData(peer, install);
  });
}

function finish(peer: AppliedReplica, install: SnapshotInstall): void {
  const { context, regionId } = peer;
  const { region, index, term, message, held } = install;
  const before = peer.region;
  peer.install = undefined;
  peer.region = region;
  // A region makes no snapshot while it merges, so a merge that this replica knew of has been rolled back.
  peer.merge = undefined;
  peer.appliedIndex = index;
  context.reservedRegions.delete(regionId);
  const displaced = context.regions.replace({ region });
  assert(
    displaced.every((entry) => entry.region.id === regionId),
    'a snapshot displaces no other region',
    { regionId },
  );
  deleteGivenUp(peer, before, region);
  const hasOtherRange = isInitialized(before) && epochOf(before).version !== epochOf(region).version;
  if (hasOtherRange || peer.sizeEstimate.growth !== undefined) peer.sizeEstimate.forget();
  context.snapshots.endApply({ regionId });
  context.metrics.snapshotsApplied += 1;
  context.feeds.snapshots.add({ type: 'applied', regionId, index });
  peer.logger.info('the data of a snapshot are in place', { index, term });
  for (const response of message?.responses ?? []) peer.deliver(response);
  for (const append of held) peer.append(append);
  peer.runReads();
}
