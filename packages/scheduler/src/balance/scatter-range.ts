import type { Notes } from '../checker/notes.ts';
import type { OperatorPlan } from '../operator/operator-plan.ts';
import type { ClusterView, PlacementStats } from '../view/cluster-view.ts';
import { bytesPerMiB } from '../view/region-size.ts';
import { RegionTable } from '../view/region-table.ts';
import { balanceLeader } from './balance-leader.ts';
import { balanceRegion } from './balance-region.ts';

/** A range of keys; an empty end is the end of the key space. */
export interface ScatteredRange {
  readonly start: Uint8Array;
  readonly end: Uint8Array;
}

/** Evens out the regions of one range, as if the stores held nothing else. */
export function scatterRange(range: ScatteredRange, view: ClusterView, notes: Notes): OperatorPlan | undefined {
  const narrowed = narrowTo(range, view);
  const plan = balanceRegion.run(narrowed, notes) ?? balanceLeader.run(narrowed, notes);
  return plan === undefined ? undefined : { ...plan, source: 'scatter-range' };
}

function narrowTo({ start, end }: ScatteredRange, view: ClusterView): ClusterView {
  const regions = new RegionTable();
  for (const region of view.regions.overlapping(start, end)) regions.replace(region);
  const stores = new Map([...view.stores].map(([id, store]) => [id, narrowStore(store, regions)]));
  // A spread, not a subclass: what a view can do else is the same for the range.
  return {
    settings: view.settings,
    random: view.random,
    heat: view.heat,
    operators: view.operators,
    stores,
    regions,
    isPaused: (storeId) => view.isPaused(storeId),
    isSlow: (storeId) => view.isSlow(storeId),
    namespaceOf: (region) => view.namespaceOf(region),
    isSplitRecent: (regionId) => view.isSplitRecent(regionId),
    isHeld: (regionId) => view.isHeld(regionId),
  };
}

/** The store as it would be with the regions of the range alone. */
function narrowStore(store: PlacementStats, regions: RegionTable): PlacementStats {
  const { leaderCount, leaderBytes, regionCount, regionBytes } = regions.holdingsOf(store.id);
  const regionSizeMiB = regionBytes / bytesPerMiB;
  const amplification = store.usedMiB === 0 || store.regionSizeMiB === 0 ? 1 : store.regionSizeMiB / store.usedMiB;
  const usedMiB = regionSizeMiB / amplification;
  return {
    ...store,
    leaderCount,
    regionCount,
    leaderSizeMiB: leaderBytes / bytesPerMiB,
    regionSizeMiB,
    usedMiB,
    availableMiB: store.capacityMiB - usedMiB,
  };
}
