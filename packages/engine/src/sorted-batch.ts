import { compareKeys } from '@flotilla/region';
import { firstWhere } from '@flotilla/runtime';
import { hasEnd } from './byte-order.ts';
import type { KeyRange } from './key-range.ts';

/** Key and value by turns, as an `OperationBatch` has them. */
type Operations = readonly (Uint8Array | undefined)[];

/** A value of `undefined` deletes the key. */
interface Operation {
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
}

/**
 * The operations of a batch that writes pages of ascending keys, as a load or the build of an index does. They are found by bisection, and so
 * need no text and no place in a hash table.
 *
 * Invariant: each list ascends, and the operations on one key keep their order.
 */
export class SortedBatch {
  readonly #operations: Operations;
  /** The positions of the keys, by their first byte. That tells the column families apart, in which a page writes by turns. */
  readonly #lists = new Map<number, number[]>();

  private constructor(operations: Operations) {
    this.#operations = operations;
  }

  /** `undefined` unless the batch has at least `keysPerPage` operations for each page that it writes. */
  static of(operations: Operations, keysPerPage: number): SortedBatch | undefined {
    const count = operations.length / 2;
    if (count < keysPerPage) return undefined;
    const sorted = new SortedBatch(operations);
    const byKey = (left: number, right: number) => compareKeys(sorted.#keyAt(left), sorted.#keyAt(right));
    const unsorted = new Set<number[]>();
    for (let position = 0, pages = 1; position < operations.length; position += 2) {
      const list = sorted.#lists.getOrInsertComputed(sorted.#keyAt(position)[0] as number, newList);
      if (list.length > 0 && byKey(list.at(-1) as number, position) > 0) {
        pages += 1;
        if (count < pages * keysPerPage) return undefined;
        unsorted.add(list);
      }
      list.push(position);
    }
    for (const list of unsorted) list.sort(byKey);
    return sorted;
  }

  /** The last operation on a key. */
  get(key: Uint8Array): Operation | undefined {
    const list = this.#lists.get(key[0] as number);
    if (list === undefined || compareKeys(this.#keyAt(list.at(-1) as number), key) < 0) return undefined;
    const behind = firstWhere(0, list.length, (at) => compareKeys(this.#keyAt(list[at] as number), key) > 0);
    const last = behind === 0 ? undefined : this.#operationAt(list[behind - 1] as number);
    return last && compareKeys(last.key, key) === 0 ? last : undefined;
  }

  /** The operations in a range. Those on one key come in their order. */
  *within({ end, start }: KeyRange): Generator<Operation> {
    for (const list of this.#lists.values()) {
      const placeOf = (key: Uint8Array) =>
        firstWhere(0, list.length, (at) => compareKeys(this.#keyAt(list[at] as number), key) >= 0);
      for (const position of list.slice(placeOf(start), hasEnd(end) ? placeOf(end) : undefined))
        yield this.#operationAt(position);
    }
  }

  #keyAt(position: number): Uint8Array {
    return this.#operations[position] as Uint8Array;
  }

  #operationAt(position: number): Operation {
    return { key: this.#keyAt(position), value: this.#operations[position + 1] };
  }
}

function newList(): number[] {
  return [];
}
