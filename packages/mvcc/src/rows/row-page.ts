import { assert, firstWhere } from '@flotilla/runtime';
import type { NameRange } from '../commits/earliest-changes.ts';
import type { Resident } from './row-budget.ts';

/** A head as the cache keeps it, with one character for each byte. It is empty for a key without a head, and `undefined` while it is not known. */
export type HeadText = string | undefined;

/** A page's own objects take less. The rest keeps the list of a region's pages short enough for an insertion. */
const pageBytes = 2_048;
/** The headers and the padding of two strings, and their places in two arrays that have room to grow. */
const rowBytes = 72;

/** All keys of a range that have a head or may get one, in order. */
export class RowPage implements Resident, NameRange {
  from: string;
  to: string;
  /** The `keyText` of the keys. */
  names: string[];
  /** Invariant: none is empty. */
  heads: HeadText[];
  isUsed = false;
  minute = 0;
  bytes = 0;
  readonly #onEvicted: (page: RowPage) => void;

  constructor({ from, to }: NameRange, names: string[], heads: HeadText[], onEvicted: (page: RowPage) => void) {
    assert(from <= (names[0] ?? from) && (names.at(-1) ?? from) < to, "a page's rows lie in its range");
    this.from = from;
    this.to = to;
    this.names = names;
    this.heads = heads;
    this.#onEvicted = onEvicted;
    this.#count();
  }

  evict(): void {
    this.#onEvicted(this);
  }

  /** Lets go of all keys and values. */
  empty(): void {
    this.from = this.to = '';
    this.names = [];
    this.heads = [];
    this.bytes = 0;
  }

  /** The position of the first key from `name` on. */
  positionOf(name: string): number {
    const { names } = this;
    return firstWhere(0, names.length, (at) => (names[at] as string) >= name);
  }

  /** The head of a key in the page's range. */
  get(name: string): HeadText {
    const at = this.positionOf(name);
    return this.names[at] === name ? this.heads[at] : '';
  }

  set(name: string, head: HeadText): void {
    const at = this.positionOf(name);
    const isThere = this.names[at] === name;
    if (isThere) this.bytes -= bytesOf(name, this.heads[at]);
    if (head !== '') this.bytes += bytesOf(name, head);
    if (isThere && head !== '') this.heads[at] = head;
    else if (isThere) {
      this.names.splice(at, 1);
      this.heads.splice(at, 1);
    } else if (head !== '') {
      this.names.splice(at, 0, name);
      this.heads.splice(at, 0, head);
    }
  }

  /** Moves the upper half of the rows to a new page. */
  split(): RowPage {
    const { heads, names, to } = this;
    const half = names.length >>> 1;
    this.to = names[half] as string;
    this.names = names.slice(0, half);
    this.heads = heads.slice(0, half);
    this.#count();
    return new RowPage({ from: this.to, to }, names.slice(half), heads.slice(half), this.#onEvicted);
  }

  #count(): void {
    const own = pageBytes + this.from.length + this.to.length;
    this.bytes = this.names.reduce((sum, name, at) => sum + bytesOf(name, this.heads[at]), own);
  }
}

function bytesOf(name: string, head: HeadText): number {
  return rowBytes + name.length + (head?.length ?? 0);
}
