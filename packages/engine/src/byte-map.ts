import { createSortedMap, type SortedMap } from '@flotilla/region';
import { compareBytes, hasEnd } from './byte-order.ts';
import type { IterateOptions } from './engine.ts';

/** A sorted map with byte-string keys. */
export type ByteMap<Value> = SortedMap<Uint8Array, Value>;

/** An empty map. */
export function createByteMap<Value>(): ByteMap<Value> {
  return createSortedMap(compareBytes);
}

/** The entries of a range, in order, or against it. The map must not change meanwhile. */
export function* walk<Value>(map: ByteMap<Value>, range: IterateOptions): Generator<[Uint8Array, Value]> {
  const { end, reverse, start } = range;
  if (reverse === true) {
    for (const pair of hasEnd(end) ? map.entriesReversed(end, undefined, true) : map.entriesReversed()) {
      if (compareBytes(pair[0], start) < 0) return;
      yield pair;
    }
    return;
  }
  for (const pair of map.entries(start)) {
    if (hasEnd(end) && compareBytes(pair[0], end) >= 0) return;
    yield pair;
  }
}
