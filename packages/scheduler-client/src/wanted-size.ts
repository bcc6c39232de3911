import { metapb, type schedulerpb } from '@flotilla/protocol';
import { findPeerOnStore } from '@flotilla/region';

/** A store with its latest heartbeat, which a new leader of the scheduler lacks. */
export interface SizedStore {
  readonly store: metapb.Store;
  readonly stats: Pick<schedulerpb.StoreStats, 'regionMaxBytes' | 'grownRegionBytes'> | undefined;
}

/** How large a region should be. */
export interface WantedSize {
  /** Whether the region is cut at its leader's `grownRegionBytes`, and not at `regionMaxBytes`. */
  readonly mayGrow: boolean;
  /** Merges stay below this size, so that no leader cuts their result. Infinite while no store has told its sizes. */
  readonly mergedBytes: number;
}

/** The `grownRegionBytes` of a node whose operator has set no sizes. */
export const defaultGrownRegionBytes: number = 4 * 2 ** 30;

/** The size of a grown region is a rough estimate, so merges keep well away from the limit. */
const mergedShare = 2 / 3;

/**
 * Decides the size of a region for splits, for merges, and for the undoing of splits by load. A boundary gives two phases to the commits
 * that cross it, so a region is kept small only if it can move: there are more stores than replicas, or a store is yet to get a replica.
 *
 * One store that keeps its regions small decides for all, since that store would cut whatever the others have joined.
 */
export function wantedSizeOf(region: metapb.Region, allStores: readonly SizedStore[], maxReplicas: number): WantedSize {
  const stores = allStores.filter(({ store }) => store.state !== metapb.StoreState.Tombstone);
  const canMove = stores.length > maxReplicas || stores.some(({ store }) => !findPeerOnStore(region, store.id));
  const mayGrow = !canMove && stores.every(letsGrow);
  const limits = stores.map(({ stats }) => (mayGrow ? stats?.grownRegionBytes : stats?.regionMaxBytes) ?? Infinity);
  return { mayGrow, mergedBytes: Math.min(...limits) * (mayGrow ? mergedShare : 1) };
}

/**
 * A node that has not reported lets them grow. Otherwise the loss of the scheduler's leader would have all regions cut. A store that tells
 * no release is a program's own, and knows nothing of grown regions.
 */
function letsGrow({ stats, store }: SizedStore): boolean {
  if (stats === undefined) return store.binaryVersion !== undefined;
  return (stats.grownRegionBytes ?? 0) > 0;
}
