import { createRequire } from 'node:module';
import { notLoadedError } from '@flotilla/runtime';
import type { default as SortedBTree } from 'sorted-btree';

/** A B-tree. Only for `require` does the library's type have the same name under every module resolution. */
export type SortedMap<Key, Value> = import('sorted-btree', { with: { 'resolution-mode': 'require' }}).default<
  Key,
  Value
>;

let library: typeof SortedBTree | undefined;

/** An empty map in the order of `compare`. The first call loads the library, which most clients never need. */
export function createSortedMap<Key, Value>(compare: (left: Key, right: Key) => number): SortedMap<Key, Value> {
  library ??= loadLibrary();
  return new library.default<Key, Value>(undefined, compare);
}

function loadLibrary(): typeof SortedBTree {
  try {
    // A default import of this CommonJS package is the class under vitest and its module under Node; `require` is the module always.
    return createRequire(import.meta.url)('sorted-btree') as typeof SortedBTree;
  } catch (cause) {
    throw notLoadedError('the library sorted-btree', cause);
  }
}

/** A sorted map whose keys are the `keyText` of byte strings, which V8 compares faster than the bytes. */
export type KeyTextMap<Value> = SortedMap<string, Value>;

/** An empty map. */
export function createKeyTextMap<Value>(): KeyTextMap<Value> {
  return createSortedMap(compareTexts);
}

function compareTexts(left: string, right: string): number {
  return left < right ? -1 : left === right ? 0 : 1;
}
