import type { flotillapb } from '@flotilla/protocol';
import type { ClusterView, LoadView } from '../view/cluster-view.ts';
import type { LoadSplitObstacle } from '../view/load-split.ts';
import type { RegionView } from '../view/region-view.ts';
import { type LoadedStore, loadedStores } from './store-loads.ts';

/** Why a region is not split for its load, with the key at which the load lies. */
export type SplitObstacle = Pick<flotillapb.HotSpot, 'advice' | 'cause' | 'key'>;

/** A store's load, and the hot spot that it leads. */
export interface LoadSummary {
  readonly cores: number;
  readonly hotSpot: flotillapb.HotSpot | undefined;
}

/** A region is a hot spot if its leader causes this share of a busy store's load. */
const dominantShare = 0.5;
const noKey = new Uint8Array(0);

const obstacles: Readonly<
  Record<LoadSplitObstacle | 'oneStore' | 'machine' | 'switchedOff', Omit<SplitObstacle, 'key'>>
> = {
  oneKey: {
    cause: 'most of its load is on one key or one queue',
    advice: 'Spread the work over several keys or queues, or cache what is read.',
  },
  movingKeys: {
    cause: 'its load moves on through the keys, as it does with ascending keys',
    advice: 'Begin the keys with something that varies, such as a hash or the id of a user.',
  },
  keysUsedTogether: {
    cause: 'most of its transactions use the same keys together',
    advice: 'A split would slow them down. Let fewer transactions share keys.',
  },
  crossingCommits: {
    cause: 'many of its transactions write keys together that a split would part',
    advice:
      'Their commits would take two phases, which costs more than these nodes could gain. Keep such keys close together, or add nodes.',
  },
  oneStore: { cause: 'there is no other store to take a part', advice: 'Add nodes.' },
  machine: {
    cause: "it holds the locks, the configuration, the services and the keys of etcd's clients, which stay together",
    advice: 'Keep busy data in collections.',
  },
  switchedOff: { cause: 'the setting splitByLoad is off', advice: 'Switch it on, or split the region by hand.' },
};

/** The load and the hot spot of each store that has reported, by id. Empty while the scheduler does not balance by load. */
export function summarizeLoad(view: ClusterView): ReadonlyMap<number, LoadSummary> {
  const { load } = view;
  if (load === undefined) return new Map();
  const stores = loadedStores(view, load);
  const summaries = new Map<number, LoadSummary>();
  for (const [storeId, store] of stores) {
    summaries.set(storeId, { cores: store.cores, hotSpot: hotSpotOf(store, stores.size === 1, view, load) });
  }
  return summaries;
}

/** Why a split would not spread a region's load; `undefined` if it would, or if that is not known yet. */
export function splitObstacleOf(
  region: RegionView,
  isAlone: boolean,
  view: ClusterView,
  load: LoadView,
): SplitObstacle | undefined {
  if (region.neverMerges === true) return { ...obstacles.machine, key: noKey };
  const split = load.splitOf(region.region);
  if (split === undefined) return undefined;
  if (split.type !== 'split') return { ...obstacles[split.type], key: split.key };
  if (isAlone) return { ...obstacles.oneStore, key: noKey };
  return view.settings.splitByLoad ? undefined : { ...obstacles.switchedOff, key: noKey };
}

function hotSpotOf(store: LoadedStore, isAlone: boolean, view: ClusterView, load: LoadView) {
  const [heaviest] = store.replicas;
  const limitCores = isAlone ? view.settings.busyCores : store.limitCores;
  if (!load.isLasting || store.cores <= limitCores || heaviest?.isLeader !== true) return undefined;
  if (heaviest.cores < dominantShare * store.cores) return undefined;
  const obstacle = splitObstacleOf(heaviest.region, isAlone, view, load);
  return obstacle && { regionId: heaviest.region.region.id, cores: heaviest.cores, ...obstacle };
}
