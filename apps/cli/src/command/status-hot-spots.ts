import type { flotillapb } from '@flotilla/protocol';
import { describeHotSpot } from '@flotilla/scheduler-client';
import { clusterKeyText } from '../key-range-text.ts';

/** A hot spot as `status --json` has it. `key` is for people, and is shortened. */
export interface HotSpotStatus {
  readonly storeId: number;
  readonly regionId: number;
  readonly cores: number;
  readonly key: string | null;
  readonly cause: string;
  readonly message: string;
}

/** The regions whose load the scheduler cannot spread. They are no problems: the cluster works, and only does not scale. */
export function hotSpotsOf(stores: readonly flotillapb.StoreInfo[]): HotSpotStatus[] {
  return stores.flatMap(({ hotSpot, store }) => {
    if (hotSpot === undefined || store === undefined) return [];
    const { advice, cause, cores, regionId } = hotSpot;
    const key = hotSpot.key.length === 0 ? null : clusterKeyText(hotSpot.key);
    const message = `${describeHotSpot(store.id, hotSpot)}${key === null ? '' : ` (at ${key})`}. ${advice}`;
    return [{ storeId: store.id, regionId, cores, key, cause, message }];
  });
}
