import { describeCores } from '@flotilla/scheduler-client';
import { splitObstacleOf } from '../balance/hot-spots.ts';
import { describeStoreLoad } from '../balance/spread-load.ts';
import { loadedStores } from '../balance/store-loads.ts';
import type { ClusterView, LoadView } from '../view/cluster-view.ts';
import type { RegionView } from '../view/region-view.ts';

/** What a region costs its stores, whether they are too busy, and whether a split would help. */
export function explainLoad(region: RegionView, view: ClusterView): string[] {
  const { load, settings } = view;
  const { id, peers } = region.region;
  if (load === undefined) {
    const why = settings.balanceByLoad ? 'not every store reports its load' : 'the setting balanceByLoad is off';
    return [`regions are balanced by bytes, as ${why}`, `the region is ${view.heat.isHot(id) ? 'hot' : 'not hot'}`];
  }
  const stores = loadedStores(view, load);
  const notes = peers.flatMap(({ storeId }) => {
    const store = stores.get(storeId);
    const replica = store?.replicas.find((each) => each.region.region.id === id);
    if (store === undefined || replica === undefined) return [];
    const verdict = store.isTooBusy ? 'is clearly busier than the others' : 'needs no relief';
    return [
      `its ${replica.isLeader ? 'leader' : 'follower'} takes ${describeCores(replica.cores)}; ${describeStoreLoad(store)}, ` +
        `and ${verdict}`,
    ];
  });
  if (notes.length === 0) return ['the region has no noticeable load'];
  if (!load.isLasting)
    notes.push(`no store has been busy for ${settings.loadWindowSec} s, so nothing moves for its load`);
  return [...notes, explainSplit(region, stores.size === 1, view, load)];
}

function explainSplit(region: RegionView, isAlone: boolean, view: ClusterView, load: LoadView): string {
  const obstacle = splitObstacleOf(region, isAlone, view, load);
  if (obstacle !== undefined) {
    const place = obstacle.key.length === 0 ? '' : `; the load lies at ${hexOf(obstacle.key)}`;
    return `it is not split for its load, as ${obstacle.cause}${place}`;
  }
  const split = load.splitOf(region.region);
  if (split?.type !== 'split') return 'too few of its requests have been sampled to tell where its load halves';
  return `a split at ${hexOf(split.key)} would leave ${Math.round(100 * split.leftShare)} % of its load before that key`;
}

function hexOf(key: Uint8Array): string {
  return `0x${Buffer.from(key).toString('hex')}`;
}
