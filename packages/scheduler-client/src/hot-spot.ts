import type { flotillapb } from '@flotilla/protocol';

/** A load in words. */
export function describeCores(cores: number): string {
  return `${(100 * cores).toFixed(cores < 0.0995 ? 1 : 0)} % of a core`;
}

/** A hot spot in a sentence without a full stop, as `status` and the console say it. */
export function describeHotSpot(storeId: number, { cause, cores, regionId }: flotillapb.HotSpot): string {
  return `Region ${regionId} is a hot spot: it takes ${describeCores(cores)} on store ${storeId}, and is not split, as ${cause}`;
}
