import type { flotillapb } from '@flotilla/protocol';
import { type RegionTally, tallyRegions } from '@flotilla/scheduler-client';

type Regions = readonly flotillapb.RegionInfo[];

/** Caches sums over all regions until the regions or the set of lost stores change. */
export class RegionSums {
  #sizes: { readonly of: Regions; readonly bytes: ReadonlyMap<number, number> } | undefined;
  #tally: { readonly of: Regions; readonly about: string; readonly tally: RegionTally } | undefined;

  /** Bytes of keys and values on each store, roughly. */
  bytesByStore(regions: Regions): ReadonlyMap<number, number> {
    if (this.#sizes?.of === regions) return this.#sizes.bytes;
    const bytes = new Map<number, number>();
    for (const { region, approximateSize } of regions) {
      for (const { storeId } of region?.peers ?? []) bytes.set(storeId, (bytes.get(storeId) ?? 0) + approximateSize);
    }
    this.#sizes = { of: regions, bytes };
    return bytes;
  }

  /** The cached result of `tallyRegions`. */
  tally(regions: Regions, lostStores: ReadonlySet<number>, wantedReplicas: number): RegionTally {
    const about = [wantedReplicas, ...lostStores].join();
    if (this.#tally?.of === regions && this.#tally.about === about) return this.#tally.tally;
    const tally = tallyRegions(regions, lostStores, wantedReplicas);
    this.#tally = { of: regions, about, tally };
    return tally;
  }
}
