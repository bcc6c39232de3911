// Relieves the stores that are clearly busier than the others. For the busiest store the first of these that is possible is done:
//
//   1. a leader goes to a follower whose store stays within its limit
//   2. a region is split whose leader no store could carry within its limit
//   3. a replica goes to a store that stays within its limit
//   4. a leader or a replica goes to a store that ends up above its limit, but less busy than the source was
//   5. a region is split if a quarter of it could be moved
//
// A move always leaves its target clearly less busy than its source was, so no move is followed by its reverse. Splits come last because
// each region has its own batches, and smaller batches make a call dearer. Before all that, a split that does not pay is undone.

import { isJoint } from '@flotilla/region';
import { describeCores } from '@flotilla/scheduler-client';
import type { Notes } from '../checker/notes.ts';
import {
  couldLead,
  isHealthy,
  type Motive,
  type OperatorPlan,
  planMoves,
  planOf,
  planTransfer,
} from '../operator/operator-plan.ts';
import type { ClusterView, LoadView } from '../view/cluster-view.ts';
import { keepsPreference } from '../view/leader-preference.ts';
import type { RegionView } from '../view/region-view.ts';
import { hasRoomFor } from '../view/score.ts';
import { may } from '../view/store-eligibility.ts';
import { canReplace } from './balance-region.ts';
import { type LoadedReplica, type LoadedStore, loadedStores } from './store-loads.ts';
import { undoSplit } from './undo-split.ts';

/** After a move the target has at most this share of what the source had. */
const clearlyLess = 0.9;
/** The same for data that leave a store within its limit. Copying costs CPU time itself, which would lead to the next move. */
const farLess = 0.7;
/** A move that relieves its source by less than this share of its mean replica is not worth its disturbance. */
const leastRelief = 0.2;
/** The heaviest replicas of a store that one run considers. */
const mostConsidered = 32;
/** A lighter leader is not split: as a share of its store's even load, and of `busyCores`. The latter is over twice that of a warm region. */
const leastSplitShare = 0.25;
/**
 * A leader costs more on a store that has not led before, until V8 has optimized that code. So a store with this multiple of its limit
 * splits its regions down to a share of the limit. Otherwise their next stores would split them again, and each such round takes half a minute.
 */
const overloadFactor = 1.3;
const portableShare = 0.8;
/** A new replica does not explain a load above this multiple of a store's limit. */
const coldFactor = 1.6;

/** What one run decides from. */
interface Scene {
  readonly view: ClusterView;
  readonly load: LoadView;
  readonly source: LoadedStore;
  /** The other stores of its namespace, the least busy first. */
  readonly targets: readonly LoadedStore[];
}

/** A possible move of a leader, or of a replica in its role. */
interface Relief {
  readonly replica: LoadedReplica;
  readonly target: LoadedStore;
  readonly movesData: boolean;
  readonly isWithinLimit: boolean;
  /** The higher strain of the two stores afterwards. */
  readonly strain: number;
}

/** The next change that evens out the stores' CPU time. */
export function spreadLoad(view: ClusterView, load: LoadView, notes: Notes): OperatorPlan | undefined {
  const { hotRegionScheduleLimit } = view.settings;
  const { busyCores, loadWindowSec } = view.settings;
  if (view.operators.count('hot-region') >= hotRegionScheduleLimit) {
    notes(() => 'as many hot regions are on their way as hotRegionScheduleLimit allows');
    return undefined;
  }
  // Commits pay for a split under any load, also one that is too light or too brief to be spread.
  const merge = undoSplit(view, load, notes);
  if (merge !== undefined) return merge;
  if (!load.isLasting) {
    notes(
      () =>
        `no store has used more than ${describeCores(busyCores)} for ${loadWindowSec} s (settings busyCores and loadWindowSec)`,
    );
    return undefined;
  }
  const stores = [...loadedStores(view, load).values()].sort((left, right) => strainOf(left) - strainOf(right));
  const sources = stores.filter(({ isTooBusy, store }) => isTooBusy && load.isBusyNow(store.id)).reverse();
  if (sources.length === 0) notes(() => 'no store is clearly busier than the others');
  for (const source of sources) {
    const targets = stores.filter((other) => other !== source && other.store.namespace === source.store.namespace);
    const plan = relieve({ view, load, source, targets });
    if (plan !== undefined) return plan;
    notes(() => `${describeStoreLoad(source)}, but no move and no split would relieve it now`);
  }
  return undefined;
}

/** A store's load beside its even share, as a clause. */
export function describeStoreLoad({ cores, evenCores, store }: LoadedStore): string {
  return `store ${store.id} uses ${describeCores(cores)}, where ${describeCores(evenCores)} would be even`;
}

function relieve(scene: Scene): OperatorPlan | undefined {
  const { source, view } = scene;
  const considered = source.replicas.slice(0, mostConsidered);
  const ready = considered.filter((replica) => isReady(replica, scene));
  // What becomes of the heaviest replica decides whether another one has to move.
  if (ready[0] !== considered[0]) return undefined;
  const replicas = ready.filter(({ region }) => isAtRest(region, view));
  const reliefs = replicas
    .flatMap((replica) => reliefsOf(replica, 1, scene))
    .filter(({ movesData, replica }) => !(movesData && staysForNow(replica, scene)))
    .sort((left, right) => Number(left.movesData) - Number(right.movesData) || left.strain - right.strain);
  const fitting = reliefs.find(({ isWithinLimit }) => isWithinLimit);
  if (fitting?.movesData === false) return planRelief(fitting, scene);
  const splittable = replicas.filter((replica) => isWorthSplitting(replica, scene));
  const split = planSplit(
    splittable.filter(({ cores }) => cores > mostLeaderCores(source)),
    scene,
  );
  if (split !== undefined) return split;
  const relief = fitting ?? reliefs[0];
  if (relief !== undefined) return planRelief(relief, scene);
  // A replica that cannot be moved yet may make a split needless.
  const isWaiting =
    ready.length < considered.length ||
    ready.some((replica) => view.operators.has(replica.region.region.id) || staysForNow(replica, scene));
  return isWaiting ? undefined : planSplit(splittable, scene);
}

/**
 * Whether a replica has just been copied to its store, and is not copied again yet. The copying and V8's cold code make a store look
 * busier than it stays. They would do the same to the next store, so that the replica would wander from one to another.
 */
function staysForNow({ region }: LoadedReplica, { load, source }: Scene): boolean {
  return load.isNew(region.region.id, source.store.id) && source.cores <= coldFactor * source.limitCores;
}

/** The load of a leader above which its region is split before anything is moved. */
function mostLeaderCores({ cores, limitCores }: LoadedStore): number {
  return cores > overloadFactor * limitCores ? portableShare * limitCores : limitCores;
}

/**
 * Whether enough is known of a replica. A region that has to be split anyway waits for its samples, and its followers wait for the split:
 * its parts are less to copy, and a move would hold the split up.
 */
function isReady(replica: LoadedReplica, { load, source, targets, view }: Scene): boolean {
  const { isLeader } = replica;
  const { leader, neverMerges, region } = replica.region;
  if (!load.isSettled(region.id, source.store.id, isLeader)) return false;
  const leading = isLeader ? source : targets.find(({ store }) => store.id === leader?.storeId);
  if (leading === undefined || !view.settings.splitByLoad) return true;
  if (load.coresOf(region.id, leading.store.id, true) <= mostLeaderCores(leading)) return true;
  if (load.isSampling(region)) return false;
  return isLeader || !leading.isFarAbove || neverMerges === true || load.splitOf(region)?.type !== 'split';
}

function isAtRest(region: RegionView, view: ClusterView): boolean {
  const { id } = region.region;
  if (region.leader === undefined || !isHealthy(region) || isJoint(region.region)) return false;
  return !view.operators.has(id) && !view.isHeld(id);
}

/** The best transfer and the best move of a replica, or of the share of it that splits would leave. */
function reliefsOf(replica: LoadedReplica, share: number, { load, source, targets, view }: Scene): Relief[] {
  const { cores, isLeader, region } = replica;
  const { id, peers } = region.region;
  const judge = (target: LoadedStore, movesData: boolean, taken: number, given: number): Relief | undefined => {
    const after = strainOf(target, share * given);
    const mostAfter = (movesData && source.cores <= source.limitCores ? farLess : clearlyLess) * strainOf(source);
    if (taken < (leastRelief * source.cores) / source.replicas.length || after > mostAfter) return undefined;
    const isWithinLimit = target.cores + share * given <= target.limitCores;
    return { replica, target, movesData, isWithinLimit, strain: Math.max(after, strainOf(source, -share * taken)) };
  };
  if (isLeader && !may('giveLeader', source.store, view)) return [];
  const mayMove = peers.length === view.settings.maxReplicas && may('givePeer', source.store, view);
  let transfer: Relief | undefined;
  let move: Relief | undefined;
  for (const target of targets) {
    const { store } = target;
    if (isLeader && (store.leaderWeight === 0 || !keepsPreference(source.store, store, view))) continue;
    const follower = peers.find(({ storeId }) => storeId === store.id);
    if (follower !== undefined) {
      if (!isLeader || transfer !== undefined || !couldLead(region, follower, view)) continue;
      const taken = cores - load.coresOf(id, source.store.id, false);
      const given = cores - load.coresOf(id, store.id, false) + uncountedCores(replica, source, target, load);
      transfer = judge(target, false, taken, given);
    } else if (mayMove && move === undefined) {
      const relief = judge(target, true, cores, cores);
      if (relief !== undefined && mayTake(target, replica, source, view)) move = relief;
    }
  }
  return [transfer, move].filter((relief) => relief !== undefined);
}

/**
 * The CPU time that may follow a leader to the target although no replica accounts for that time. On a slow machine the requests of a lone
 * caller cost up to twice what their count can explain. The leader would then look lighter on every other store, and never come to rest.
 */
function uncountedCores({ cores }: LoadedReplica, source: LoadedStore, target: LoadedStore, load: LoadView): number {
  const base = load.baseOf(source.store.id) ?? 0;
  const excess = base - (load.baseOf(target.store.id) ?? 0);
  return excess <= 0 ? 0 : cores * Math.min(1, excess / (source.cores - base));
}

function mayTake({ store }: LoadedStore, { isLeader, region }: LoadedReplica, source: LoadedStore, view: ClusterView) {
  if (store.regionWeight === 0 || !may('takePeer', store, view)) return false;
  if (isLeader && !may('takeLeader', store, view)) return false;
  return hasRoomFor(region, source.store, store, view) && canReplace(source.store, store, region, view);
}

function isWorthSplitting(replica: LoadedReplica, scene: Scene): boolean {
  const { busyCores, splitByLoad } = scene.view.settings;
  if (!splitByLoad || !replica.isLeader || replica.region.neverMerges === true) return false;
  if (!scene.source.isFarAbove) return false;
  if (replica.cores < leastSplitShare * Math.max(scene.source.evenCores, busyCores)) return false;
  return reliefsOf(replica, 0.25, scene).length > 0;
}

function planRelief({ movesData, replica, target }: Relief, scene: Scene): OperatorPlan | undefined {
  const { isLeader, region } = replica;
  const to = target.store.id;
  const motive = motiveOf(scene, `store ${to} uses ${describeCores(target.cores)}`);
  if (movesData) {
    return planMoves(region, [{ from: scene.source.store.id, to }], motive, scene.view, isLeader ? to : undefined);
  }
  const heir = region.region.peers.find(({ storeId }) => storeId === to);
  return heir === undefined ? undefined : planTransfer(region, heir, motive);
}

/** Splits the first of some regions whose load has a split key. */
function planSplit(replicas: readonly LoadedReplica[], scene: Scene): OperatorPlan | undefined {
  for (const { cores, region } of replicas) {
    const split = scene.load.splitOf(region.region);
    if (split?.type !== 'split') continue;
    const step = { type: 'splitRegion', keys: [split.key], version: region.region.regionEpoch?.version ?? 0 } as const;
    const motive = motiveOf(scene, `with ${describeCores(cores)} this region is too heavy to even that out`);
    return planOf(region, [step], [], motive);
  }
  return undefined;
}

function motiveOf({ source }: Scene, detail: string): Motive {
  return { source: 'hot-region', reason: `${describeStoreLoad(source)}; ${detail}`, kind: 'hot-region' };
}

/** A store's load, with `added` cores more, as a multiple of its even share. */
function strainOf({ cores, evenCores }: LoadedStore, added = 0): number {
  return (cores + added) / Math.max(evenCores, Number.MIN_VALUE);
}
