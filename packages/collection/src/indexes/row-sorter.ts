// The rows of a run lie in one piece of memory outside the heap, where millions of them cost the garbage collector nothing:
//
//   for each row: key length (2), value length (2), the key without the index's prefix, the value
//
// A radix sort orders their positions, in a time that grows as their bytes do. It finishes the first rows first, so the pages leave while
// the later rows are still unsorted, and the thread is never held for more than a few passes over the rows.
import { assert } from '@flotilla/runtime';
import type { StoredPair } from '@flotilla/txn-format';

const headerBytes = 4;
/** A row's position, and its copy during the sort. */
const positionBytes = 8;
const maxFieldBytes = 0xffff;
/** So few rows are sorted by insertion. */
const fewRows = 24;
/** A pass over a bucket compares at most so many bytes of a key, so that long keys are not compared again at each depth. */
const bytesPerPass = 32;

/** Some neighbours in the order, whose keys are the same up to `depth`. */
interface Bucket {
  readonly from: number;
  readonly to: number;
  readonly depth: number;
}

/** Takes the rows of one index in any order, and gives them back in the order of their keys. Rows with the same key keep their order. */
export class RowSorter {
  readonly #prefix: Uint8Array;
  #bytes = new Uint8Array(4_096);
  #end = 0;
  #count = 0;

  /** All keys begin with `prefix`. */
  constructor(prefix: Uint8Array) {
    this.#prefix = prefix;
  }

  get count(): number {
    return this.#count;
  }

  /** The memory that the rows and their sort take. */
  get bytes(): number {
    return this.#end + positionBytes * this.#count;
  }

  add({ key, value }: StoredPair): void {
    const from = this.#prefix.length;
    const keyBytes = key.length - from;
    assert(keyBytes <= maxFieldBytes && value.length <= maxFieldBytes, 'a row is no longer than two keys');
    let at = this.#end;
    this.#end += headerBytes + keyBytes + value.length;
    this.#count += 1;
    if (this.#end > this.#bytes.length) this.#bytes = new Uint8Array(this.#bytes.buffer.transfer(2 * this.#end));
    const bytes = this.#bytes;
    bytes[at++] = keyBytes;
    bytes[at++] = keyBytes >> 8;
    bytes[at++] = value.length;
    bytes[at++] = value.length >> 8;
    for (let next = from; next < key.length; next += 1) bytes[at++] = key[next] as number;
    for (let next = 0; next < value.length; next += 1) bytes[at++] = value[next] as number;
  }

  /** The rows in their order. No row may be added meanwhile. */
  *sorted(): Generator<StoredPair> {
    const bytes = this.#bytes;
    const order = new Uint32Array(this.#count);
    for (let row = 0, at = 0; row < order.length; row += 1) {
      order[row] = at;
      at += headerBytes + lengthAt(bytes, at) + lengthAt(bytes, at + 2);
    }
    const spare = new Uint32Array(order.length);
    const unsorted: Bucket[] = [{ from: 0, to: order.length, depth: 0 }];
    for (let bucket = unsorted.pop(); bucket !== undefined; bucket = unsorted.pop()) {
      if (bucket.to - bucket.from <= fewRows) sortByInsertion(bytes, order, bucket);
      else if (!isSorted(bytes, order, bucket)) {
        unsorted.push(...divide(bytes, order, spare, bucket).reverse());
        continue;
      }
      for (let row = bucket.from; row < bucket.to; row += 1) yield this.#rowAt(order[row] as number);
    }
  }

  #rowAt(position: number): StoredPair {
    const [bytes, prefix] = [this.#bytes, this.#prefix];
    const key = Buffer.allocUnsafe(prefix.length + lengthAt(bytes, position));
    const value = Buffer.allocUnsafe(lengthAt(bytes, position + 2));
    let at = position + headerBytes;
    key.set(prefix);
    for (let next = prefix.length; next < key.length; next += 1) key[next] = bytes[at++] as number;
    for (let next = 0; next < value.length; next += 1) value[next] = bytes[at++] as number;
    return { key, value };
  }
}

function lengthAt(bytes: Uint8Array, at: number): number {
  return (bytes[at] as number) | ((bytes[at + 1] as number) << 8);
}

/** One more than a key's byte at `depth`, and 0 behind the key's end. */
function digitOf(bytes: Uint8Array, row: number, depth: number): number {
  return depth < lengthAt(bytes, row) ? (bytes[row + headerBytes + depth] as number) + 1 : 0;
}

/** The first depth from `depth` on at which two keys differ or end, or else `most`. */
function partingOf(bytes: Uint8Array, left: number, right: number, depth: number, most: number): number {
  const end = Math.min(most, lengthAt(bytes, left), lengthAt(bytes, right));
  let at = depth;
  while (at < end && bytes[left + headerBytes + at] === bytes[right + headerBytes + at]) at += 1;
  return at;
}

function isBefore(bytes: Uint8Array, left: number, right: number, depth: number): boolean {
  const at = partingOf(bytes, left, right, depth, maxFieldBytes);
  return digitOf(bytes, left, at) < digitOf(bytes, right, at);
}

/** The rows with the same fields come in the order of their entries, and so are often seen to be sorted already. */
function isSorted(bytes: Uint8Array, order: Uint32Array, { depth, from, to }: Bucket): boolean {
  for (let row = from + 1; row < to; row += 1) {
    const [left, right] = [order[row - 1] as number, order[row] as number];
    const at = partingOf(bytes, left, right, depth, depth + bytesPerPass);
    const digit = digitOf(bytes, left, at);
    if (digit > 0 && digit >= digitOf(bytes, right, at)) return false;
  }
  return true;
}

function sortByInsertion(bytes: Uint8Array, order: Uint32Array, { depth, from, to }: Bucket): void {
  for (let next = from + 1; next < to; next += 1) {
    const row = order[next] as number;
    let at = next;
    for (; at > from && isBefore(bytes, row, order[at - 1] as number, depth); at -= 1)
      order[at] = order[at - 1] as number;
    order[at] = row;
  }
}

/** Divides a bucket by the first byte in which its keys may differ. Returns the parts in their order. */
function divide(bytes: Uint8Array, order: Uint32Array, spare: Uint32Array, bucket: Bucket): Bucket[] {
  const { from, to } = bucket;
  let depth = bucket.depth + bytesPerPass;
  for (let row = from + 1; row < to && depth > bucket.depth; row += 1)
    depth = partingOf(bytes, order[from] as number, order[row] as number, bucket.depth, depth);
  const places = new Array<number>(257).fill(0);
  for (let row = from; row < to; row += 1) {
    spare[row] = order[row] as number;
    (places[digitOf(bytes, order[row] as number, depth)] as number) += 1;
  }
  const parts: Bucket[] = [];
  for (let digit = 0, at = from; at < to; digit += 1) {
    const count = places[digit] as number;
    if (count > 0) parts.push({ from: at, to: at + count, depth: depth + 1 });
    places[digit] = at;
    at += count;
  }
  for (let row = from; row < to; row += 1)
    order[(places[digitOf(bytes, spare[row] as number, depth)] as number)++] = spare[row] as number;
  return parts;
}
