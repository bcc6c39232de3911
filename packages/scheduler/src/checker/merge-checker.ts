import { metapb } from '@flotilla/protocol';
import { epochOf, isJoint } from '@flotilla/region';
import { isHealthy, type Move, type OperatorPlan, planMoves, planOf } from '../operator/operator-plan.ts';
import { defaultPlacementSettings } from '../settings/placement-settings.ts';
import type { ClusterView } from '../view/cluster-view.ts';
import { sizeInMiB } from '../view/region-size.ts';
import type { RegionView } from '../view/region-view.ts';
import { sharedLevels } from '../view/score.ts';
import type { Notes } from './notes.ts';

const { Up } = metapb.StoreState;
const { Voter } = metapb.PeerRole;

/** Merges a small region into a neighbour, whose stores its replicas move to first. A region that may grow counts as small. */
export function checkMerge(region: RegionView, view: ClusterView, notes: Notes): OperatorPlan | undefined {
  const objection = sizeObjection(region, view) ?? mergeObjection(region, view);
  if (objection !== undefined) {
    notes(() => `it does not merge, as it ${objection}`);
    return undefined;
  }
  const target = targetOf(region, view, notes);
  if (target === undefined) return undefined;
  if (sizeInMiB(target) > limitOf('maxMergeTargetMiB', target, view)) {
    notes(() => `region ${target.region.id}, which it would merge into, is too large`);
    return undefined;
  }
  return planMerge(region, target, `it is small enough to merge into region ${target.region.id}`, view, notes);
}

/** Merges a region into a given neighbour, however busy both are. */
export function planBusyMerge(
  region: RegionView,
  target: RegionView,
  reason: string,
  view: ClusterView,
  notes: Notes,
): OperatorPlan | undefined {
  const objection =
    stateObjection(region, view) ??
    stateObjection(target, view) ??
    placeObjection(region, target, view) ??
    sumObjection(region, target, view) ??
    (sizeInMiB(target) > limitOf('maxMergeTargetMiB', target, view) ? 'is too large' : undefined);
  if (objection === undefined) return planMerge(region, target, reason, view, notes);
  notes(() => `regions ${region.region.id} and ${target.region.id} do not merge now, as one ${objection}`);
  return undefined;
}

/** Whether a region can move nowhere, so that its boundaries serve only to spread a load. */
export function mayGrow({ region }: RegionView, view: ClusterView): boolean {
  return view.wantedSizeOf?.(region).mayGrow === true;
}

/** The defaults of these limits are for regions that can move. A limit that an operator has changed holds for all. */
function limitOf(
  name: 'maxMergeRegionSizeMiB' | 'maxMergeRegionKeys' | 'maxMergeTargetMiB',
  region: RegionView,
  view: ClusterView,
): number {
  const limit = view.settings[name];
  return limit === defaultPlacementSettings[name] && mayGrow(region, view) ? Infinity : limit;
}

/** A merge must not make a region that is then split for its size. */
function sumObjection(region: RegionView, target: RegionView, view: ClusterView): string | undefined {
  const mergedBytes = view.wantedSizeOf?.(target.region).mergedBytes ?? Infinity;
  if (mergedBytes === Infinity) return undefined;
  if (region.approximateSize === 0 || target.approximateSize === 0) return 'has not been measured yet';
  return region.approximateSize + target.approximateSize < mergedBytes ? undefined : 'would become too large';
}

/** Why a region is not one of those that merge for their size, if it is not. */
export function sizeObjection(region: RegionView, view: ClusterView): string | undefined {
  if (region.approximateSize === 0) return 'has not been measured yet';
  if (sizeInMiB(region) > limitOf('maxMergeRegionSizeMiB', region, view)) return 'is large enough';
  return region.approximateKeys > limitOf('maxMergeRegionKeys', region, view) ? 'has keys enough' : undefined;
}

/** The reason why a region neither merges for its size nor takes in such a neighbour, if there is one. */
function mergeObjection(region: RegionView, view: ClusterView): string | undefined {
  const { id } = region.region;
  const objection = stateObjection(region, view);
  if (objection !== undefined) return objection;
  if (mayGrow(region, view) && !spreadsLoad(region, view)) return undefined;
  if (view.heat.isHot(id)) return 'is hot';
  return view.load?.isWarm(id) === true ? 'has had load in the last minutes' : undefined;
}

/** Whether a region's boundaries may serve to spread a load. While such a region is busy, `undoSplit` judges whether they pay. */
function spreadsLoad({ region }: RegionView, view: ClusterView): boolean {
  if (region.peers.length === 1) return false;
  return view.isSplitForLoad?.(region.id) === true || view.load?.isLastingOrPaused !== false;
}

/** The reason why a region can be neither the source nor the target of any merge, if there is one. */
function stateObjection(region: RegionView, view: ClusterView): string | undefined {
  const { id, peers } = region.region;
  if (region.neverMerges === true) return 'has keys that stay in a region of their own';
  if (view.isSplitRecent(id)) return 'may have been split a short while ago';
  if (view.operators.has(id)) return 'has an operator under way';
  if (region.leader === undefined) return 'has no known leader';
  if (!isHealthy(region)) return 'has a replica that lags or is down';
  if (isJoint(region.region) || peers.some(({ role }) => role !== Voter)) return 'has a member that is no full voter';
  if (peers.length !== view.settings.maxReplicas && !mayGrow(region, view)) return `has ${peers.length} replicas`;
  const unable = peers.find(({ storeId }) => view.stores.get(storeId)?.canMerge === false);
  return unable === undefined ? undefined : `has a replica on store ${unable.storeId}, which cannot merge regions yet`;
}

function targetOf(region: RegionView, view: ClusterView, notes: Notes): RegionView | undefined {
  const [previous, next] = view.regions.neighbours(region);
  const fits = (neighbour: RegionView | undefined): neighbour is RegionView => {
    if (neighbour === undefined) return false;
    const objection =
      mergeObjection(neighbour, view) ??
      placeObjection(region, neighbour, view) ??
      sumObjection(region, neighbour, view);
    if (objection !== undefined) notes(() => `its neighbour, region ${neighbour.region.id}, ${objection}`);
    return objection === undefined;
  };
  const after = fits(next) ? next : undefined;
  const before = !view.settings.oneWayMerge && fits(previous) ? previous : undefined;
  if (after === undefined || before === undefined) return after ?? before;
  return before.approximateSize < after.approximateSize ? before : after;
}

/** A merge must not bring replicas to a store that is being emptied. */
function placeObjection(region: RegionView, neighbour: RegionView, view: ClusterView): string | undefined {
  if (view.namespaceOf(region.region) !== view.namespaceOf(neighbour.region)) return 'belongs to another namespace';
  for (const { storeId } of neighbour.region.peers) {
    if (region.region.peers.some((peer) => peer.storeId === storeId)) continue;
    if (view.stores.get(storeId)?.state !== Up) return `has a replica on store ${storeId}, which is not in service`;
  }
  return undefined;
}

/** Pairs the stores, the nearest first, so that no host or zone has a second replica while the others are still to move. */
function nearestMoves(leaving: readonly number[], wanted: readonly number[], view: ClusterView): Move[] {
  const nearness = ({ from, to }: Move): number => sharedLevels(from, to, view);
  const pairs = leaving.flatMap((from) => wanted.map((to): Move => ({ from, to })));
  const moves: Move[] = [];
  for (const pair of pairs.sort((one, other) => nearness(other) - nearness(one))) {
    if (moves.every(({ from, to }) => from !== pair.from && to !== pair.to)) moves.push(pair);
  }
  return moves;
}

function planMerge(
  region: RegionView,
  target: RegionView,
  reason: string,
  view: ClusterView,
  notes: Notes,
): OperatorPlan | undefined {
  const here = region.region.peers.map(({ storeId }) => storeId);
  const there = target.region.peers.map(({ storeId }) => storeId);
  const wanted = there.filter((storeId) => !here.includes(storeId));
  const leaving = here.filter((storeId) => !there.includes(storeId));
  const moves = nearestMoves(leaving, wanted, view);
  const motive = { source: 'merge-checker', reason, kind: 'merge' } as const;
  const preparation = planMoves(region, moves, motive, view);
  if (preparation === undefined) {
    notes(() => `it does not merge, as none of the stores of region ${target.region.id} could lead it meanwhile`);
    return undefined;
  }
  const merge = { type: 'mergeRegion', source: region.region, target: target.region } as const;
  const companion = planOf(target, [{ ...merge, isPassive: true }], ['region'], motive);
  return {
    ...preparation,
    kinds: [...new Set([...preparation.kinds, 'region' as const])],
    steps: [...preparation.steps, { ...merge, isPassive: false }],
    epoch: epochOf(region.region),
    companion,
  };
}
