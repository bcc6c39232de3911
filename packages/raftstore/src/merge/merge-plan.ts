import { type errorpb, type metapb, raft_cmdpb, type raft_serverpb } from '@flotilla/protocol';
import { compareKeys, epochOf, isJoint, isSameEpoch } from '@flotilla/region';
import { epochNotMatch, invalidRequest, serverIsBusy } from '../region-error.ts';

const { AdminCmdType } = raft_cmdpb;

/*
 * A region, the source, becomes part of its neighbour, the target, whose replicas are on the same stores.
 *
 * 1. `PrepareMerge` in the source's log: from there on the source takes no reads and no writes.
 * 2. The source's leader asks every replica whether it has applied that entry and has the target's data on its store.
 *    `SealMerge` records that all have. So when the
 *    target takes the range in, each store has all data of the source, and no replica of the source answers reads any more.
 * 3. `CommitMerge` in the target's log, for the epoch that the target had at step 1: on each store one synced batch gives the
 *    target the range and leaves a tombstone of the source. The data stay where they are.
 * 4. `RollbackMerge` in the source's log gives the merge up: before step 2 at any time, as when a replica is down; after it
 *    only if the target's epoch has changed, because then no `CommitMerge` can take effect.
 *
 * The order of entries in the source's log decides between sealing and giving up, whoever leads.
 */

/** A step of a merge that has been applied to the region in whose log it stands. */
export interface MergeStep {
  readonly type: 'merge';
  readonly step: 'prepared' | 'sealed' | 'rolledBack' | 'committed';
  /** The region as the step has made it. */
  readonly region: metapb.Region;
  /** How far the merge of the region into its neighbour is; `undefined` when there is none under way. */
  readonly merge: raft_serverpb.MergeState | undefined;
  /** The region that became part of this one, of a commit. */
  readonly source: MergedSource | undefined;
}

/** A region that has become part of its neighbour. */
export interface MergedSource {
  readonly region: metapb.Region;
  readonly prepareIndex: number;
}

/** Whether an admin command is a step of a merge. */
export function isMergeCommand({ cmdType }: raft_cmdpb.AdminRequest): boolean {
  return cmdType >= AdminCmdType.PrepareMerge && cmdType <= AdminCmdType.RollbackMerge;
}

/** Whether a region that is being merged still takes the command: the next steps of the merge, and what changes nothing. */
export function isTakenWhileMerging({ cmdType }: raft_cmdpb.AdminRequest): boolean {
  switch (cmdType) {
    case AdminCmdType.ComputeHash:
    case AdminCmdType.VerifyHash:
    case AdminCmdType.TransferLeader:
    case AdminCmdType.SealMerge:
    case AdminCmdType.RollbackMerge:
      return true;
    default:
      return false;
  }
}

/** The error for a request to a region that is being merged. */
export function mergeUnderWay(): errorpb.Error {
  return serverIsBusy('the region is being merged into its neighbour');
}

/** The region after a step of a merge, or the reason for which the step has no effect: the same on every replica. */
export function planMergeStep(
  region: metapb.Region,
  merge: raft_serverpb.MergeState | undefined,
  command: { readonly epoch: metapb.RegionEpoch; readonly admin: raft_cmdpb.AdminRequest; readonly index: number },
): MergeStep | { readonly type: 'refused'; readonly error: errorpb.Error } {
  const { prepareMerge, sealMerge, rollbackMerge, commitMerge } = command.admin;
  if (prepareMerge?.target !== undefined) {
    const error = preparationRefusal(region, merge, command.epoch, prepareMerge.target);
    if (error !== undefined) return { type: 'refused', error };
    const prepared = { target: prepareMerge.target, prepareIndex: command.index, isSealed: false };
    return { type: 'merge', step: 'prepared', region: withNextVersion(region), merge: prepared, source: undefined };
  }
  if (commitMerge?.source !== undefined) {
    const { source, prepareIndex } = commitMerge;
    const error = commitRefusal(region, merge, command.epoch, source);
    if (error !== undefined) return { type: 'refused', error };
    const merged = mergedRegion(region, source);
    return { type: 'merge', step: 'committed', region: merged, merge, source: { region: source, prepareIndex } };
  }
  const asked = sealMerge?.prepareIndex ?? rollbackMerge?.prepareIndex;
  if (merge === undefined || merge.prepareIndex !== asked) {
    return { type: 'refused', error: invalidRequest('adminRequest', 'no such merge is under way') };
  }
  if (sealMerge !== undefined) {
    return { type: 'merge', step: 'sealed', region, merge: { ...merge, isSealed: true }, source: undefined };
  }
  if (merge.isSealed && rollbackMerge?.hasTargetChanged !== true) {
    return { type: 'refused', error: invalidRequest('adminRequest.rollbackMerge', 'the merge is sealed') };
  }
  return { type: 'merge', step: 'rolledBack', region: withNextVersion(region), merge: undefined, source: undefined };
}

/** Why a region cannot begin to merge into `target`, as far as the two regions tell. */
export function preparationRefusal(
  region: metapb.Region,
  merge: raft_serverpb.MergeState | undefined,
  epoch: metapb.RegionEpoch,
  target: metapb.Region,
): errorpb.Error | undefined {
  if (merge !== undefined) return mergeUnderWay();
  if (!isSameEpoch(epoch, epochOf(region))) return epochNotMatch([region]);
  if (!areNeighbours(region, target)) return invalidRequest('adminRequest.prepareMerge.target', 'is no neighbour');
  if (isJoint(region) || isJoint(target)) return serverIsBusy('a membership change is under way');
  if (placesOf(region) === placesOf(target)) return undefined;
  return invalidRequest(
    'adminRequest.prepareMerge.target',
    'the replicas of the neighbour are on other stores, or in other roles',
  );
}

/** Why `target` does not take `source` in; a target that has changed since the preparation never does. */
function commitRefusal(
  target: metapb.Region,
  merge: raft_serverpb.MergeState | undefined,
  epoch: metapb.RegionEpoch,
  source: metapb.Region,
): errorpb.Error | undefined {
  if (merge !== undefined) return mergeUnderWay();
  if (!isSameEpoch(epoch, epochOf(target))) return epochNotMatch([target]);
  if (areNeighbours(source, target)) return undefined;
  return invalidRequest('adminRequest.commitMerge.source', 'is no neighbour');
}

/** The target with the source's range. Its version is above both, so that no two regions that ever held a key share one. */
export function mergedRegion(target: metapb.Region, source: metapb.Region): metapb.Region {
  const { confVer, version } = epochOf(target);
  const isBefore = isEndOf(source, target);
  return {
    ...target,
    startKey: isBefore ? source.startKey : target.startKey,
    endKey: isBefore ? target.endKey : source.endKey,
    regionEpoch: { confVer, version: Math.max(version, epochOf(source).version) + 1 },
  };
}

/**
 * Whether this store's replica of the target may still take in the source's data: it is here, and its range is as the merge was prepared
 * for. A later one has taken the source in already, or has it from a raft snapshot, or never will.
 */
export function mayTakeSource(known: metapb.Region | undefined, { target }: raft_serverpb.MergeState): boolean {
  return known !== undefined && epochOf(known).version <= epochOf(target ?? {}).version;
}

/** Whether the range of `region` holds all of `other`'s. */
export function covers(region: metapb.Region, other: metapb.Region): boolean {
  const isStartIn = compareKeys(region.startKey, other.startKey) <= 0;
  const isEndIn =
    region.endKey.length === 0 || (other.endKey.length > 0 && compareKeys(other.endKey, region.endKey) <= 0);
  return isStartIn && isEndIn;
}

function areNeighbours(left: metapb.Region, right: metapb.Region): boolean {
  return isEndOf(left, right) || isEndOf(right, left);
}

/** Whether `after` begins where `before` ends. */
function isEndOf(before: metapb.Region, after: metapb.Region): boolean {
  return before.endKey.length > 0 && compareKeys(before.endKey, after.startKey) === 0;
}

/** The stores and roles of a region's replicas, as a text to compare. */
function placesOf({ peers }: metapb.Region): string {
  return peers
    .map(({ storeId, role }) => `${storeId}:${role}`)
    .sort()
    .join();
}

function withNextVersion(region: metapb.Region): metapb.Region {
  const { confVer, version } = epochOf(region);
  return { ...region, regionEpoch: { confVer, version: version + 1 } };
}
