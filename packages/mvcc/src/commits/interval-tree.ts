import type { NameRange } from './earliest-changes.ts';

interface Node<Item> extends NameRange {
  readonly item: Item;
  /** Orders the ranges that begin at the same name. */
  readonly serial: number;
  readonly priority: number;
  /** The highest `to` in this node's subtree. */
  reach: string;
  left: Tree<Item>;
  right: Tree<Item>;
}

type Tree<Item> = Node<Item> | undefined;

/**
 * Finds the ranges that hold a name, at a logarithmic cost for the search and for each range found. This is a treap ordered by the ranges'
 * beginnings, in which each node knows how far its subtree reaches.
 */
export class IntervalTree<Item> {
  #root: Tree<Item>;
  #serial = 0;

  /** Returns the function that removes the range again. */
  add({ from, to }: NameRange, item: Item): () => void {
    this.#serial += 1;
    const serial = this.#serial;
    const node = { from, to, item, serial, priority: mixed(serial), reach: to, left: undefined, right: undefined };
    const [before, after] = split(this.#root, node);
    this.#root = join(join(before, node), after);
    return () => {
      this.#root = without(this.#root, node);
    };
  }

  /** The items whose ranges hold a name. */
  at(name: string): readonly Item[] {
    return collect(this.#root, name, undefined) ?? none;
  }
}

const none: readonly never[] = [];

function collect<Item>(tree: Tree<Item>, name: string, given: Item[] | undefined): Item[] | undefined {
  let found = given;
  for (let node = tree; node !== undefined && name < node.reach; node = node.right) {
    found = collect(node.left, name, found);
    if (name < node.from) break;
    if (name >= node.to) continue;
    found ??= [];
    found.push(node.item);
  }
  return found;
}

/** The nodes before a node that is not in the tree, and those after it. */
function split<Item>(tree: Tree<Item>, at: Node<Item>): [Tree<Item>, Tree<Item>] {
  if (tree === undefined) return [undefined, undefined];
  if (isBefore(tree, at)) {
    const [before, after] = split(tree.right, at);
    return [linked(tree, tree.left, before), after];
  }
  const [before, after] = split(tree.left, at);
  return [before, linked(tree, after, tree.right)];
}

function join<Item>(before: Tree<Item>, after: Tree<Item>): Tree<Item> {
  if (before === undefined || after === undefined) return before ?? after;
  return before.priority > after.priority
    ? linked(before, before.left, join(before.right, after))
    : linked(after, join(before, after.left), after.right);
}

function without<Item>(tree: Tree<Item>, node: Node<Item>): Tree<Item> {
  if (tree === undefined) return undefined;
  if (tree === node) return join(tree.left, tree.right);
  return isBefore(tree, node)
    ? linked(tree, tree.left, without(tree.right, node))
    : linked(tree, without(tree.left, node), tree.right);
}

function linked<Item>(node: Node<Item>, left: Tree<Item>, right: Tree<Item>): Node<Item> {
  node.left = left;
  node.right = right;
  node.reach = left !== undefined && left.reach > node.to ? left.reach : node.to;
  if (right !== undefined && right.reach > node.reach) node.reach = right.reach;
  return node;
}

function isBefore<Item>(one: Node<Item>, other: Node<Item>): boolean {
  return one.from === other.from ? one.serial < other.serial : one.from < other.from;
}

/** Stands in for a random number, so that a simulation's seed gives the same tree each time. */
function mixed(serial: number): number {
  const once = Math.imul(serial ^ (serial >>> 16), 0x45d9f3b);
  const twice = Math.imul(once ^ (once >>> 16), 0x45d9f3b);
  return twice ^ (twice >>> 16);
}
