/** No call weighs more, so that several of the heaviest can overlap their round trips. */
const heaviest = 64;
/**
 * This many keys of one call, or this many bytes, cost about as much as a call on a single small key. Bytes count as in a store's admission. If
 * they counted for less, a few clients would begin seconds of a store's work at once, and a round of `Pace` would take as long.
 */
const keysPerWeight = 2;
const bytesPerWeight = 8 * 1024;

/** The weight of a call that reads or writes so many keys and bytes. A call on one small key weighs 1. */
export function weightOf(keys: number, bytes = 0): number {
  return Math.min(Math.max(1, Math.ceil(keys / keysPerWeight)) + Math.floor(bytes / bytesPerWeight), heaviest);
}

/** The weight of a call that reads a range, or its first page. A key of a range costs an eighth of one that is asked for by name. */
export function weightOfRange(limit: unknown): number {
  return weightOf(Math.min(typeof limit === 'number' && limit >= 0 ? limit : 128, 1_024) / 8);
}
