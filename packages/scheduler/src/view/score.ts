import type { ClusterView, Influence, PlacementStats } from './cluster-view.ts';
import { sharesRank } from './leader-preference.ts';
import { bytesPerMiB, sizeInMiB } from './region-size.ts';
import type { RegionView } from './region-view.ts';

/** The resource that is balanced: leaders, or replicas. */
export type Load = 'leader' | 'region';

/** No store weighs less, whatever it is set to: its score stays finite. */
const leastWeight = 1e-6;

/** A store with no free space at all would have this score: 2^30, more than any size in MiB. */
const fullScore = 2 ** 30;

/** The difference in leaders that balance leaves alone unless the setting names one. */
const leadersTolerated = 5;

/** The free space that a move within one disk leaves at least, while the region lies there twice and has a snapshot. */
const leastFreeMiB = 512;

/** How loaded a store is with leaders, with `delta` more than it has. */
export function leaderScore(store: PlacementStats, { settings }: Pick<ClusterView, 'settings'>, delta = 0): number {
  const leaders = settings.leaderSchedulePolicy === 'size' ? store.leaderSizeMiB : store.leaderCount;
  return leaderShare(store, leaders + delta);
}

/** What so many leaders count on a store of its weight. */
export function leaderShare({ leaderWeight }: PlacementStats, leaders: number): number {
  return leaders / Math.max(leastWeight, leaderWeight);
}

/**
 * How loaded a store is with replicas, with `delta` MiB more than it has. While there is plenty of free space, that is their size;
 * where there is little, it is 2^30 minus the free space; in between a straight line joins both.
 */
export function regionScore(store: PlacementStats, { settings }: Pick<ClusterView, 'settings'>, delta = 0): number {
  return regionLoad(store, settings, delta) / Math.max(leastWeight, store.regionWeight);
}

function regionLoad(store: PlacementStats, settings: ClusterView['settings'], delta: number): number {
  const { regionSizeMiB, usedMiB, availableMiB, capacityMiB } = store;
  // What a MiB of regions takes on the disk, where files may be compressed or not only the store's.
  const amplification = regionSizeMiB === 0 || usedMiB === 0 ? 1 : regionSizeMiB / usedMiB;
  const left = availableMiB - delta / amplification;
  const high = (1 - settings.highSpaceRatio) * capacityMiB;
  const low = (1 - settings.lowSpaceRatio) * capacityMiB;
  const size = regionSizeMiB + delta;
  if (left >= high) return size;
  if (left <= low) return fullScore - left;
  const from = (usedMiB + availableMiB - high) * amplification;
  const to = (usedMiB + availableMiB - low) * amplification;
  return from + ((size - from) * (fullScore - low - from)) / (to - from);
}

/**
 * How far a store is from others: for each of them 100 to the power of the levels below the first location label in which the two
 * differ. A label that either lacks makes no difference.
 */
export function isolationScore(
  { labels }: PlacementStats,
  others: readonly PlacementStats[],
  { settings }: Pick<ClusterView, 'settings'>,
): number {
  const levels = settings.locationLabels;
  let score = 0;
  for (const other of others) {
    const level = differingLevel(labels, other.labels, levels);
    if (level !== undefined) score += 100 ** (levels.length - 1 - level);
  }
  return score;
}

/** The isolation score of a store that differs from so many others in the outermost level. */
export function highestIsolation(others: number, { settings }: Pick<ClusterView, 'settings'>): number {
  return others * 100 ** (settings.locationLabels.length - 1);
}

/** How many of the levels two stores have the same label for. Stores with any in common can fail together. */
export function sharedLevels(one: number, other: number, { settings, stores }: ClusterView): number {
  return settings.locationLabels.filter((name) => {
    const location = stores.get(one)?.labels.get(name.toLowerCase());
    return location !== undefined && location === stores.get(other)?.labels.get(name.toLowerCase());
  }).length;
}

/** The first of the levels in which two stores differ. */
export function differingLevel(
  left: PlacementStats['labels'],
  right: PlacementStats['labels'],
  levels: readonly string[],
): number | undefined {
  for (const [level, name] of levels.entries()) {
    const [mine, theirs] = [left.get(name.toLowerCase()), right.get(name.toLowerCase())];
    if (mine !== undefined && theirs !== undefined && mine !== theirs) return level;
  }
  return undefined;
}

/** A store's score once the running operators have finished. */
export function expectedScore(load: Load, store: PlacementStats, view: ClusterView): number {
  return scoreOf(load, store, view, influenceOf(load, view.operators.influenceOn(store.id), view));
}

/**
 * Whether it is worth moving a region's leader, or a replica, from one store to another: the source has to stay the fuller one
 * after the move, by a tolerance on both sides. Free space counts only beyond its recent swings: the stores measure it at different
 * moments, and replicas would follow every file that another program writes. Between stores that share a disk only sizes count.
 * Leaders are balanced only within a rank of `leaderPreference`.
 */
export function isWorthIt(
  load: Load,
  region: RegionView | undefined,
  source: PlacementStats,
  target: PlacementStats,
  view: ClusterView,
): boolean {
  if (load === 'leader' && !sharesRank(source, target, view)) return false;
  const isWeighed =
    load === 'leader' && source.leaderWeight !== target.leaderWeight && view.settings.tolerantSizeRatio === 0;
  const tolerance = isWeighed ? halfLeader(region, view) : toleranceOf(load, region, view);
  const under = (store: PlacementStats) => Math.abs(influenceOf(load, view.operators.influenceOn(store.id), view));
  if (load === 'region' && sharesDisk(source, target)) {
    const sizeOf = (store: PlacementStats, delta: number): number =>
      (store.regionSizeMiB + delta) / Math.max(leastWeight, store.regionWeight);
    const isFuller = sizeOf(source, -under(source) - tolerance) > sizeOf(target, under(target) + tolerance);
    return isFuller && (region === undefined || hasRoomFor(region, source, target, view));
  }
  const swung = (store: PlacementStats, sign: 1 | -1): PlacementStats =>
    load === 'leader' ? store : { ...store, availableMiB: store.availableMiB + sign * (store.spaceSwingMiB ?? 0) };
  return (
    scoreOf(load, swung(source, 1), view, -under(source) - tolerance) >
    scoreOf(load, swung(target, -1), view, under(target) + tolerance)
  );
}

/**
 * The tolerance between stores of different leader weights, which have to count in a cluster of a few regions too. Half a leader is the least
 * with which the move back is never worth it. Source: the apportionment of Sainte-Laguë.
 */
function halfLeader(region: RegionView | undefined, { regions, settings }: ClusterView): number {
  if (settings.leaderSchedulePolicy === 'count') return 0.5;
  return Math.max(region === undefined ? 0 : sizeInMiB(region), regions.averageBytes / bytesPerMiB) / 2;
}

/** Whether two stores keep their data on the same file system, so that a move between them frees no space. */
export function sharesDisk(left: PlacementStats, right: PlacementStats): boolean {
  return left.diskId !== undefined && left.diskId === right.diskId;
}

/** Whether a store's disk is fuller than `lowSpaceRatio`, with `delta` MiB more than it has. */
export function isShortOfSpace(store: PlacementStats, { settings }: Pick<ClusterView, 'settings'>, delta = 0): boolean {
  return store.capacityMiB > 0 && store.availableMiB - delta <= (1 - settings.lowSpaceRatio) * store.capacityMiB;
}

/** Whether the target's disk allows a move that no repair needs. */
export function hasRoomFor(
  region: RegionView,
  source: PlacementStats,
  target: PlacementStats,
  view: ClusterView,
): boolean {
  const arrivingMiB = Math.max(0, view.operators.influenceOn(target.id).regionSizeMiB) + sizeInMiB(region);
  if (!isShortOfSpace(target, view, arrivingMiB + (target.spaceSwingMiB ?? 0))) return true;
  return sharesDisk(source, target) && target.availableMiB - 3 * arrivingMiB >= leastFreeMiB;
}

/** The difference that balance leaves alone, as the load is counted; without a region the least that it is for any. */
export function toleranceOf(
  load: Load,
  region: RegionView | undefined,
  { settings, regions, stores }: ClusterView,
): number {
  const { tolerantSizeRatio } = settings;
  if (load === 'leader' && settings.leaderSchedulePolicy === 'count') {
    // Without any tolerance a leader would go to and fro for ever.
    return Math.floor(tolerantSizeRatio) || leadersTolerated;
  }
  const size = Math.max(region === undefined ? 0 : sizeInMiB(region), regions.averageBytes / bytesPerMiB);
  if (tolerantSizeRatio > 0) return Math.floor(size * tolerantSizeRatio);
  return Math.floor(size * Math.max(1, 0.005 * mostRegionsOf(stores)));
}

/** Balance asks for every pair of stores, so the answer is kept with the view's stores, which never change. */
const knownMostRegions = new WeakMap<ClusterView['stores'], number>();

function mostRegionsOf(stores: ClusterView['stores']): number {
  const known = knownMostRegions.get(stores);
  if (known !== undefined) return known;
  let most = 0;
  for (const { regionCount } of stores.values()) most = Math.max(most, regionCount);
  knownMostRegions.set(stores, most);
  return most;
}

function scoreOf(load: Load, store: PlacementStats, view: ClusterView, delta: number): number {
  return load === 'leader' ? leaderScore(store, view, delta) : regionScore(store, view, delta);
}

function influenceOf(load: Load, influence: Influence, { settings }: ClusterView): number {
  if (load === 'region') return influence.regionSizeMiB;
  return settings.leaderSchedulePolicy === 'size' ? influence.leaderSizeMiB : influence.leaderCount;
}
