import { KeyRun } from './key-run.ts';

/** A leaf has a value for each key. An inner node has a child for each key, and that key is the lowest one below the child. */
type TreeNode<Value> =
  | { readonly isLeaf: true; readonly keys: KeyRun; readonly items: Value[] }
  | { readonly isLeaf: false; readonly keys: KeyRun; readonly items: TreeNode<Value>[] };

/**
 * A B+ tree from byte keys to values. It exists for `floor`: a general B-tree compares whole keys, and among a million of them spends most
 * of its time on cache misses, which `KeyRun` avoids.
 *
 * Keys are not copied and must not change. Nodes are freed when they are empty, and never merged.
 */
export class KeyTree<Value> {
  readonly #maxNodeKeys: number;
  #root: TreeNode<Value> = { isLeaf: true, keys: new KeyRun([]), items: [] };

  constructor(maxNodeKeys = 1024) {
    this.#maxNodeKeys = maxNodeKeys;
  }

  /** The value of the highest key at or below `key`. */
  floor(key: Uint8Array): Value | undefined {
    for (let node = this.#root; ;) {
      const index = node.keys.floor(key);
      if (index < 0) return undefined;
      if (node.isLeaf) return node.items[index];
      node = node.items[index] as TreeNode<Value>;
    }
  }

  /** The value of the highest key below `key`. */
  lower(key: Uint8Array): Value | undefined {
    for (let node = this.#root; ;) {
      let index = node.keys.floor(key);
      if (node.keys.isAt(index, key)) index -= 1;
      if (index < 0) return undefined;
      if (node.isLeaf) return node.items[index];
      node = node.items[index] as TreeNode<Value>;
    }
  }

  /** The values of the keys at or above `key`, in key order. No key may be added or deleted during the iteration. */
  valuesFrom(key: Uint8Array): IterableIterator<Value> {
    return valuesFrom(this.#root, key);
  }

  set(key: Uint8Array, value: Value): void {
    const lower = this.#root;
    const upper = this.#setBelow(lower, key, value);
    if (upper === undefined) return;
    this.#root = { isLeaf: false, keys: new KeyRun([lower.keys.first, upper.keys.first]), items: [lower, upper] };
  }

  delete(key: Uint8Array): void {
    deleteBelow(this.#root, key);
    while (!this.#root.isLeaf && this.#root.items.length === 1) this.#root = this.#root.items[0] as TreeNode<Value>;
  }

  /** Returns the upper half of `node` if the node had to be split. */
  #setBelow(node: TreeNode<Value>, key: Uint8Array, value: Value): TreeNode<Value> | undefined {
    const index = node.keys.floor(key);
    if (!node.isLeaf) {
      const at = Math.max(index, 0);
      const child = node.items[at] as TreeNode<Value>;
      const upper = this.#setBelow(child, key, value);
      node.keys.replace(at, child.keys.first);
      if (upper === undefined) return undefined;
      node.keys.insert(at + 1, upper.keys.first);
      node.items.splice(at + 1, 0, upper);
    } else if (node.keys.isAt(index, key)) {
      // The former key may be a view that keeps a large buffer alive.
      node.keys.replace(index, key);
      node.items[index] = value;
    } else {
      node.keys.insert(index + 1, key);
      node.items.splice(index + 1, 0, value);
    }
    return node.items.length > this.#maxNodeKeys ? splitOffUpperHalf(node) : undefined;
  }
}

function splitOffUpperHalf<Value>(node: TreeNode<Value>): TreeNode<Value> {
  const half = node.items.length >>> 1;
  const keys = node.keys.splitOff(half);
  return node.isLeaf
    ? { isLeaf: true, keys, items: node.items.splice(half) }
    : { isLeaf: false, keys, items: node.items.splice(half) };
}

function deleteBelow<Value>(node: TreeNode<Value>, key: Uint8Array): void {
  const index = node.keys.floor(key);
  if (index < 0 || (node.isLeaf && !node.keys.isAt(index, key))) return;
  if (!node.isLeaf) {
    const child = node.items[index] as TreeNode<Value>;
    deleteBelow(child, key);
    if (child.items.length > 0) {
      node.keys.replace(index, child.keys.first);
      return;
    }
  }
  node.keys.remove(index);
  node.items.splice(index, 1);
}

function* valuesFrom<Value>(node: TreeNode<Value>, key: Uint8Array): IterableIterator<Value> {
  const floor = node.keys.floor(key);
  const first = node.isLeaf && !node.keys.isAt(floor, key) ? floor + 1 : Math.max(floor, 0);
  for (let index = first; index < node.items.length; index += 1) {
    if (node.isLeaf) yield node.items[index] as Value;
    else yield* valuesFrom(node.items[index] as TreeNode<Value>, key);
  }
}
