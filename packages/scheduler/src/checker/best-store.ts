import type { metapb } from '@flotilla/protocol';
import type { ClusterView, PlacementStats } from '../view/cluster-view.ts';
import type { RegionView } from '../view/region-view.ts';
import { differingLevel, isolationScore, regionScore } from '../view/score.ts';
import { barTo } from '../view/store-eligibility.ts';
import type { Notes } from './notes.ts';

/** The requirements on the store for a new replica. */
export interface PlaceRequest {
  readonly region: RegionView;
  /** The stores of the replicas that stay. */
  readonly staying: readonly PlacementStats[];
  /** Its isolation score has to be higher than this. */
  readonly above?: number;
  /** Whether the region lacks the replica. A nearly full store then takes it where no other can. */
  readonly isMissing?: boolean;
}

/** A store with just the free space that is wanted may fall short of it by rounding. */
const rounding = 1e-9;
/** A nearly full store keeps this much free, which is more than the reserve at which a node refuses writes. */
const keptFreeMiB = 512;

/**
 * The store that should get one more replica: of those that could ever, the best isolated ones; of these the least loaded one
 * that can now. Undefined when none of the best can now, as it is better to wait than to move the replica twice.
 */
export function bestStoreFor(request: PlaceRequest, view: ClusterView, notes: Notes): PlacementStats | undefined {
  let candidates = bestIsolated(request, view, notes, (store) => !isNearlyFull(store, view));
  if (candidates.length === 0 && request.isMissing === true) {
    // A snapshot is on the disk twice while it is applied, and others may be arriving.
    const hasRoom = ({ availableMiB, id }: PlacementStats): boolean =>
      availableMiB >=
      keptFreeMiB + (2 * (1 + view.operators.influenceOn(id).arriving) * request.region.approximateSize) / 2 ** 20;
    candidates = bestIsolated(request, view, () => {}, hasRoom);
  }
  let best: PlacementStats | undefined;
  for (const store of candidates) {
    const bar = barTo('takePeer', store, view);
    if (bar !== undefined) notes(() => `store ${store.id} would be the place, but ${bar.reason} for now`);
    else if (best === undefined || regionScore(store, view) < regionScore(best, view)) best = store;
  }
  return best;
}

function isNearlyFull({ availableMiB, capacityMiB }: PlacementStats, { settings }: ClusterView): boolean {
  return capacityMiB > 0 && availableMiB / capacityMiB + settings.lowSpaceRatio < 1 - rounding;
}

function bestIsolated(
  request: PlaceRequest,
  view: ClusterView,
  notes: Notes,
  hasRoom: (store: PlacementStats) => boolean,
): PlacementStats[] {
  const { region, staying, above = Number.NEGATIVE_INFINITY } = request;
  const namespace = view.namespaceOf(region.region);
  let bestIsolation = above;
  let candidates: PlacementStats[] = [];
  for (const store of view.stores.values()) {
    const objection =
      lastingObjection(store, region.region, namespace, staying, view) ??
      (hasRoom(store) ? undefined : 'is nearly full');
    if (objection !== undefined) {
      notes(() => `store ${store.id} ${objection}`);
      continue;
    }
    const isolation = isolationScore(store, staying, view);
    if (isolation > bestIsolation) {
      bestIsolation = isolation;
      candidates = [store];
    } else if (isolation === bestIsolation && isolation > above) candidates.push(store);
  }
  return candidates;
}

function lastingObjection(
  store: PlacementStats,
  region: metapb.Region,
  namespace: string,
  staying: readonly PlacementStats[],
  view: ClusterView,
): string | undefined {
  const { settings } = view;
  if (region.peers.some(({ storeId }) => storeId === store.id)) return 'has a replica already';
  if (store.namespace !== namespace) return `belongs to namespace ${store.namespace}`;
  const bar = barTo('takePeer', store, view);
  if (bar?.isLasting === true) return bar.reason;
  const wanted = settings.isolationLevel.toLowerCase();
  const level = settings.locationLabels.findIndex((label) => label.toLowerCase() === wanted);
  const levels = settings.locationLabels.slice(0, level + 1);
  const near =
    level < 0 ? undefined : staying.find((other) => differingLevel(store.labels, other.labels, levels) === undefined);
  return near === undefined ? undefined : `is in the same ${settings.isolationLevel} as store ${near.id}`;
}
