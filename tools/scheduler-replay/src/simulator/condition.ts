import { summarizeLoad } from '@flotilla/scheduler';
import type { SimulatedCluster } from './simulated-cluster.ts';
import type { SimulatedRegion } from './simulated-region.ts';
import type { Condition } from './simulation-file.ts';

/** Whether a condition holds now, and the figures that say so. */
export interface Judgement {
  readonly holds: boolean;
  readonly found: unknown;
}

type Figure = 'leaders' | 'peers' | 'leadersOfHot' | 'peersOfHot' | 'shareOfPeers';
const figures: readonly Figure[] = ['leaders', 'peers', 'leadersOfHot', 'peersOfHot', 'shareOfPeers'];

const clusterStats: Record<NonNullable<Condition['figure']>, (cluster: SimulatedCluster) => number> = {
  busiestStore(cluster) {
    const cores = cluster.inService().map(({ id }) => cluster.load?.cores.get(id) ?? 0);
    return (Math.max(...cores) * cores.length) / cores.reduce((sum, each) => sum + each, Number.MIN_VALUE);
  },
  regions: ({ regions }) => regions.size,
  operators: ({ core }) => core.placement.operators.unended().length,
  hotSpots: ({ core }) => [...summarizeLoad(core.placement.view()).values()].filter(({ hotSpot }) => hotSpot).length,
};

/** Judges a condition. `hot` are the regions that events read or write. */
export function judge(condition: Condition, cluster: SimulatedCluster, hot: ReadonlySet<number>): Judgement {
  const { fromTick = 0, untilTick = Number.POSITIVE_INFINITY } = condition;
  if (cluster.tick < fromTick || cluster.tick > untilTick) return { holds: false, found: `tick ${cluster.tick}` };
  if (condition.figure !== undefined) {
    const found = clusterStats[condition.figure](cluster);
    return { holds: isWithin([found], condition), found };
  }
  const regions = [...cluster.regions.values()];
  if (condition.quietForTicks !== undefined) {
    const quiet = cluster.tick - cluster.lastBusyTick;
    return { holds: quiet >= condition.quietForTicks, found: quiet };
  }
  if (condition.distinctLabel !== undefined) {
    const { distinctLabel } = condition;
    const mixed = regions.filter(({ stores }) => {
      return new Set(stores.map((storeId) => cluster.labels(distinctLabel, storeId))).size !== stores.length;
    });
    return { holds: mixed.length === 0, found: `${mixed.length} regions with equal ones` };
  }
  if (condition.peersInAll === true) {
    const peers = regions.reduce((sum, { stores }) => sum + stores.length, 0);
    return { holds: isWithin([peers], condition), found: peers };
  }
  const figure = figures.find((each) => condition[each] !== undefined) ?? 'peers';
  const scope = condition[figure];
  const storeIds = typeof scope === 'object' ? [scope.store] : cluster.inService().map(({ id }) => id);
  const counted = figure.endsWith('OfHot') ? regions.filter(({ region }) => hot.has(region.id)) : regions;
  const found = storeIds.map((storeId) => measure(figure, storeId, counted));
  return { holds: isWithin(found, condition), found };
}

function measure(figure: Figure, storeId: number, regions: readonly SimulatedRegion[]): number {
  if (figure.startsWith('leaders')) return regions.filter(({ leader }) => leader === storeId).length;
  const peers = regions.filter(({ stores }) => stores.includes(storeId)).length;
  if (figure !== 'shareOfPeers') return peers;
  return (
    peers /
    Math.max(
      1,
      regions.reduce((sum, { stores }) => sum + stores.length, 0),
    )
  );
}

function isWithin(found: readonly number[], condition: Condition): boolean {
  const { atLeast, atMost, exactly, below, above, differAtMost } = condition;
  if (differAtMost !== undefined && Math.max(...found) - Math.min(...found) > differAtMost) return false;
  return found.every((value) => {
    if (atLeast !== undefined && value < atLeast) return false;
    if (atMost !== undefined && value > atMost) return false;
    if (exactly !== undefined && value !== exactly) return false;
    if (below !== undefined && value >= below) return false;
    return above === undefined || value > above;
  });
}
