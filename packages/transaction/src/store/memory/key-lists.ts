import { createKeyTextMap, type KeyTextMap } from '@flotilla/region';
import { firstWhere } from '@flotilla/runtime';
import type { TransactionLimits } from '../limits.ts';

/** The keys from `from` to just before `to`, as `keyText`. No snapshot from `since` on has a key there that `names` lacks. */
export interface KeyList {
  readonly from: string;
  to: string;
  readonly since: bigint;
  /** In ascending order. */
  readonly names: string[];
}

interface Owner {
  readonly lists: KeyTextMap<KeyList>;
  /** What the list counts towards the store's limit. */
  weight: number;
}

/** What a list weighs besides its names, of which a short one weighs 1. */
const listWeight = 8;

/**
 * The keys that scans have found, so that a later scan can read each key's wanted version directly. In the database a scan has to pass
 * all versions, and a key that is often written has many. `leader` is an object that stands for one term and one version of a region.
 */
export class KeyLists {
  readonly #limits: TransactionLimits;
  readonly #byLeader = new WeakMap<object, KeyTextMap<KeyList>>();
  /** The oldest first. */
  readonly #owners = new Map<KeyList, Owner>();
  #weight = 0;

  constructor(limits: TransactionLimits) {
    this.#limits = limits;
  }

  /** The list that tells which keys come from `name` on, in the snapshot at `version`. */
  find(leader: object, name: string, version: bigint): KeyList | undefined {
    const list = listAround(this.#byLeader.get(leader), name);
    return list !== undefined && list.since <= version ? list : undefined;
  }

  /** Takes what a scan has found. `written` are the keys that may have got a value or a lock since before the scan's snapshot. */
  add(leader: object, list: KeyList, written: readonly string[]): void {
    if (list.names.length < this.#limits.minKeysPerList) return;
    const lists = this.#byLeader.get(leader) ?? createKeyTextMap();
    this.#byLeader.set(leader, lists);
    for (const [, overlapped] of lists.getRange(list.from, list.to)) this.forget(overlapped);
    const before = listAround(lists, list.from);
    if (before !== undefined) before.to = list.from;
    lists.set(list.from, list);
    this.#owners.set(list, { lists, weight: 0 });
    this.#grow(
      list,
      list.names.reduce((sum, name) => sum + weightOf(name), listWeight),
    );
    this.noteWritten(leader, written);
  }

  /** Notes keys that may have got a value or a lock. To be called after the write, and before its latches are released. */
  noteWritten(leader: object, names: readonly string[]): void {
    const lists = this.#byLeader.get(leader);
    if (lists === undefined) return;
    for (const name of names) {
      const list = listAround(lists, name);
      if (list === undefined) continue;
      const at = positionIn(list, name);
      if (list.names[at] === name) continue;
      list.names.splice(at, 0, name);
      this.#grow(list, weightOf(name));
    }
  }

  forget(list: KeyList): void {
    const owner = this.#owners.get(list);
    if (owner === undefined) return;
    this.#owners.delete(list);
    owner.lists.delete(list.from);
    this.#weight -= owner.weight;
  }

  #grow(list: KeyList, weight: number): void {
    (this.#owners.get(list) as Owner).weight += weight;
    this.#weight += weight;
    if (list.names.length > this.#limits.maxKeysPerList) this.forget(list);
    while (this.#weight > this.#limits.listedKeys) this.forget(this.#owners.keys().next().value as KeyList);
  }
}

/** The position of the first name that is not before `name`. */
export function positionIn({ names }: KeyList, name: string): number {
  return firstWhere(0, names.length, (at) => (names[at] as string) >= name);
}

function listAround(lists: KeyTextMap<KeyList> | undefined, name: string): KeyList | undefined {
  const list = lists?.getPairOrNextLower(name)?.[1];
  return list !== undefined && name < list.to ? list : undefined;
}

function weightOf(name: string): number {
  return 1 + (name.length >> 6);
}
