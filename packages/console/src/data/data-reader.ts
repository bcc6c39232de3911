import { KeySpace, type RawClient, rawKeyPrefix } from '@flotilla/client';
import { compareKeys, prefixEnd, successorOf } from '@flotilla/region';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import type { DataPage, DataRegion, DataValue } from '../api/data.ts';

const pairsOfPage = 100;
/** The number of leading bytes of a value that a list shows. */
const shownBytes = 256;

/** One page of the keys that begin with `prefix`, behind `after` unless that is empty. */
export async function readData(
  client: RawClient,
  prefix: Uint8Array,
  after: Uint8Array,
): Promise<Omit<DataPage, 'isEditable'>> {
  // Only the prefix was checked against the permissions, so a cursor before it must not widen the range.
  const start = after.length === 0 || compareKeys(after, prefix) < 0 ? prefix : successorOf(after);
  const pairs: DataPage['pairs'][number][] = [];
  for await (const { key, value } of client.scan({ start, end: prefixEnd(prefix), limit: pairsOfPage + 1 })) {
    const shown = base64(value.subarray(0, shownBytes));
    pairs.push({ key: base64(key), value: shown, valueBytes: value.length });
  }
  return { pairs: pairs.slice(0, pairsOfPage), hasMore: pairs.length > pairsOfPage };
}

/** The whole value of a key. */
export async function readValue(client: RawClient, key: Uint8Array): Promise<DataValue> {
  const value = await client.get(key);
  return { value: value === undefined ? null : base64(value) };
}

/** The region whose range contains a user's key, whether the key exists or not. */
export async function readRegionOfKey(scheduler: SchedulerClient, key: Uint8Array): Promise<DataRegion> {
  const found = await scheduler.getRegion(new KeySpace(rawKeyPrefix).inner(key));
  return { regionId: found?.region.id ?? null };
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64');
}
