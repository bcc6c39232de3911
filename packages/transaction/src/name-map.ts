import { createRequire } from 'node:module';
import type { default as SortedBTree } from 'sorted-btree';

/** A map whose keys are the `keyText` of keys, in their order. */
export type NameMap<Value> = import('sorted-btree', { with: { 'resolution-mode': 'require' }}).default<string, Value>;

// A default import of this CommonJS package is the class under vitest and its module under Node; `require` is the module always.
const BTree = (createRequire(import.meta.url)('sorted-btree') as typeof SortedBTree).default;

/** Makes an empty map. */
export function createNameMap<Value>(): NameMap<Value> {
  return new BTree<string, Value>();
}
