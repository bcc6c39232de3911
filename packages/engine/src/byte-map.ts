import { createRequire } from 'node:module';
import type { default as SortedBTree } from 'sorted-btree';
import { compareBytes, hasEnd } from './byte-order.ts';
import type { IterateOptions } from './engine.ts';

/** A sorted map with byte-string keys. Only for `require` does the library's type have the same name under every module resolution. */
export type ByteMap<Value> = import('sorted-btree', { with: { 'resolution-mode': 'require' }}).default<
  Uint8Array,
  Value
>;

// A default import of this CommonJS package is the class under vitest and its module under Node; `require` is the module always.
const BTree = (createRequire(import.meta.url)('sorted-btree') as typeof SortedBTree).default;

/** An empty map. */
export function createByteMap<Value>(): ByteMap<Value> {
  return new BTree<Uint8Array, Value>(undefined, compareBytes);
}

/** A sorted map whose keys are the `keyText` of byte strings, which V8 compares faster than the bytes. */
export type KeyTextMap<Value> = import('sorted-btree', { with: { 'resolution-mode': 'require' }}).default<
  string,
  Value
>;

/** An empty map. */
export function createKeyTextMap<Value>(): KeyTextMap<Value> {
  return new BTree<string, Value>(undefined, (left, right) => (left < right ? -1 : left === right ? 0 : 1));
}

/** The entries of a range, in order, or against it. The map must not change meanwhile. */
export function* walk<Value>(
  map: Pick<ByteMap<Value>, 'entries' | 'entriesReversed'>,
  range: IterateOptions,
): Generator<[Uint8Array, Value]> {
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
