import { assert, firstWhere } from '@flotilla/runtime';
import { expiryOf, laterOf } from '@flotilla/txn-format';
import { type ChunkRows, commonPrefixOf, keyOfName, type NameRange } from './chunk-rows.ts';
import { bytesOfColumn, type Column, resizeColumn, resized, setCell, unusualCode } from './column.ts';
import type { RowReader } from './column-source.ts';
import { copyRows } from './row-copy.ts';

/** A read of a chunk's range. */
export interface ChunkRead extends NameRange {
  readonly version: bigint;
  /** The rows that expire up to this time are left to the row path. */
  readonly expiringUpToMs: number;
  /** The columns whose unusual cells leave their rows to the row path. */
  readonly columns: readonly Column[];
}

/** The keys of a read, in two parts that have no key in common. */
export interface ChunkParts {
  /** The slots of the rows that the columns answer for, in the order of their keys. Valid until the chunk's next `fold`. */
  readonly slots: Uint16Array;
  /** The keys that have to be read from the rows, in any order. */
  readonly others: string[];
}

/** What a key in a set or a map takes beside its text. */
const bytesPerName = 80;
/** What a row takes in the arrays of a chunk with one column of numbers. */
const bytesPerSlot = 16;
const lasting = Number.POSITIVE_INFINITY;

/**
 * The rows of a range of keys, as columns.
 *
 * Invariant: at every timestamp from `floor` on, the chunk has exactly the rows of its range, except for the keys in `changed`, and for those
 * whose commit in `#folded` is later than the timestamp. Whoever keeps the chunk adds a key to `changed` before its lock or commit is proposed.
 */
export class Chunk implements NameRange {
  readonly from: string;
  readonly to: string;
  #reader: RowReader;
  readonly #prefix: string;
  #columns: readonly Column[];
  readonly #changed = new Set<string>();
  /** The commits of the latest folded keys, so that a reader a little in the past still finds the chunk of use. */
  readonly #folded = new Map<string, bigint>();
  #newestFolded = 0n;
  #floor: bigint;
  #keys: string;
  #keyEnds: Uint32Array;
  #order: Uint16Array;
  #expiries: Float64Array | undefined;
  /** No row expires earlier. */
  #firstExpiry = Number.NEGATIVE_INFINITY;
  #rows: number;
  /** The slots that were ever used. That of a deleted row is not used again. */
  #slots: number;
  #nameBytes = 0;
  /** At most so many bytes belong to deleted rows and to replaced values. */
  #deadBytes = 0;

  /** `rows` were read at `version` for the sources of `reader`. The chunk is true at that timestamp alone until it has heard of their `unsettled` keys. */
  constructor(rows: ChunkRows, reader: RowReader, version: bigint) {
    this.from = rows.from;
    this.to = rows.to;
    this.#reader = reader;
    this.#prefix = commonPrefixOf(rows);
    this.#columns = rows.columns;
    this.#floor = version;
    this.#keys = rows.keys;
    this.#keyEnds = rows.keyEnds;
    this.#order = rows.order;
    this.#expiries = rows.expiries;
    this.#rows = this.#slots = rows.order.length;
  }

  /** A chunk with the live rows of a range, which these chunks cover in this order. They have the same columns, and stay as they are. */
  static copyOf(chunks: readonly [Chunk, ...Chunk[]], range: NameRange): Chunk {
    const [{ reader }] = chunks;
    const parts = chunks.map((chunk) => ({
      slots: chunk.#slotsIn(range),
      nameAt: (slot: number) => chunk.nameAt(slot),
      expiries: chunk.#expiries,
      columns: reader.names.map((name) => chunk.column(name) as Column),
    }));
    const copy = new Chunk(
      copyRows(range, parts),
      reader,
      chunks.map(({ floor }) => floor).reduce((one, other) => laterOf(one, other)),
    );
    const isWithin = (name: string) => range.from <= name && name < range.to;
    for (const chunk of chunks) {
      for (const name of chunk.#changed) if (isWithin(name)) copy.noteChanged(name);
      for (const [name, commit] of chunk.#folded) {
        if (!isWithin(name)) continue;
        copy.#folded.set(name, commit);
        copy.#nameBytes += bytesPerName + name.length;
      }
      copy.#newestFolded = laterOf(copy.#newestFolded, chunk.#newestFolded);
    }
    return copy;
  }

  get reader(): RowReader {
    return this.#reader;
  }

  get floor(): bigint {
    return this.#floor;
  }

  get rows(): number {
    return this.#rows;
  }

  get changed(): ReadonlySet<string> {
    return this.#changed;
  }

  /** The most slots or dictionary entries that an array of the chunk has in use. */
  get extent(): number {
    return this.#columns.reduce((most, { values }) => Math.max(most, values.length), this.#slots);
  }

  get bytes(): number {
    return this.#columns.reduce((sum, column) => sum + bytesOfColumn(column), this.keyBytes);
  }

  /** The memory of all but the columns. */
  get keyBytes(): number {
    const names = this.from.length + this.to.length + this.#keys.length + this.#nameBytes;
    return 2_048 + names + this.#keyEnds.byteLength + this.#order.byteLength + (this.#expiries?.byteLength ?? 0);
  }

  /** Whether so much of the chunk may be dead that a copy is worth its cost. */
  get isWasteful(): boolean {
    return this.#deadBytes > 0 && 4 * this.#deadBytes > this.bytes;
  }

  bytesOf(name: string): number {
    return bytesOfColumn(this.column(name) as Column);
  }

  /** A query has to ask again whether the chunk serves it after each wait. */
  dropColumn(name: string): void {
    this.#columns = this.#columns.toSpliced(this.#reader.names.indexOf(name), 1);
    this.#reader = this.#reader.without(name);
  }

  column(name: string): Column | undefined {
    return this.#columns[this.reader.names.indexOf(name)];
  }

  /** The `keyText` of a slot's row. */
  nameAt(slot: number): string {
    return this.#prefix + this.#restAt(slot);
  }

  /** Returns whether the key is new among the changed ones. */
  noteChanged(name: string): boolean {
    if (this.#changed.has(name)) return false;
    this.#changed.add(name);
    this.#nameBytes += bytesPerName + name.length;
    return true;
  }

  /** Takes in the newest version of a changed key that has neither a lock nor a write under way. A deleted key has no `stored` value. */
  fold(name: string, stored: Uint8Array | undefined, commit: bigint, mostFolded: number): void {
    assert(this.#changed.has(name), 'only a changed key is folded');
    const at = this.#positionOf(name);
    const isThere = this.#isAt(at, name);
    if (stored !== undefined)
      this.#setRow(isThere ? (this.#order[at] as number) : this.#insert(at, name), name, stored);
    else if (isThere) {
      const slot = this.#order[at] as number;
      this.#deadBytes += bytesPerSlot + name.length - this.#prefix.length;
      for (const { codes, sizes } of this.#columns) this.#deadBytes += sizes[codes[slot] as number] as number;
      this.#order.copyWithin(at, at + 1, this.#rows);
      this.#rows -= 1;
    }
    this.#changed.delete(name);
    // A key whose deletion has been collected comes without a commit.
    const newest = laterOf(commit, this.#folded.get(name) ?? 0n);
    if (this.#folded.delete(name)) this.#nameBytes -= bytesPerName + name.length;
    this.#folded.set(name, newest);
    this.#newestFolded = laterOf(this.#newestFolded, newest);
    for (const [oldest, itsCommit] of this.#folded) {
      if (this.#folded.size <= mostFolded) break;
      this.#folded.delete(oldest);
      this.#nameBytes -= bytesPerName + oldest.length;
      this.#floor = laterOf(this.#floor, itsCommit);
    }
  }

  /** The first part of a range that lies in the chunk and has as many of its slots as `rowsOf` allows. The range begins in the chunk, in the direction of the scan. */
  nextPartOf(range: NameRange, isReverse: boolean, rowsOf: (slots: Uint16Array) => number): NameRange {
    const [from, to] = [range.from, this.from, range.to, this.to].sort().slice(1, 3) as [string, string];
    assert(from < to && (isReverse ? to === range.to : from === range.from), 'a scan leaves out no key');
    const [first, end] = [this.#positionOf(from), this.#positionOf(to)];
    const rows = rowsOf(this.#order.subarray(first, end));
    if (end - first <= rows) return { from, to };
    const edge = this.nameAt(this.#order[isReverse ? end - rows : first + rows] as number);
    return isReverse ? { from: edge, to } : { from, to: edge };
  }

  /** Divides the keys of a read within the chunk's range. Returns `undefined` if more than `mostOthers` would have to be read from the rows. */
  divide(read: ChunkRead, mostOthers: number): ChunkParts | undefined {
    const { from, to, version } = read;
    assert(version >= this.#floor, 'a chunk serves no snapshot before its floor');
    assert(this.from <= from && to <= this.to, 'a chunk serves only its own range');
    const others: string[] = [];
    for (const name of this.#changed) if (from <= name && name < to) others.push(name);
    if (version < this.#newestFolded) {
      for (const [name, commit] of this.#folded)
        if (commit > version && from <= name && name < to && !this.#changed.has(name)) others.push(name);
    }
    if (others.length > mostOthers) return undefined;
    const all = this.#slotsIn(read);
    const expiries = this.#expiriesUpTo(read.expiringUpToMs);
    const columns = read.columns.filter(({ hasUnusual }) => hasUnusual);
    if (others.length === 0 && expiries === undefined && columns.length === 0) return { slots: all, others };
    const isOther = new Uint8Array(this.#slots);
    for (const name of others) {
      const at = this.#positionOf(name);
      if (this.#isAt(at, name)) isOther[this.#order[at] as number] = 1;
    }
    const slots = new Uint16Array(all.length);
    let count = 0;
    for (let at = 0; at < all.length; at += 1) {
      const slot = all[at] as number;
      if (isOther[slot] === 1) continue;
      const isExpiring = expiries !== undefined && (expiries[slot] as number) <= read.expiringUpToMs;
      if (!isExpiring && !hasUnusualCell(columns, slot)) slots[count++] = slot;
      else if (others.push(this.nameAt(slot)) > mostOthers) return undefined;
    }
    return { slots: slots.subarray(0, count), others };
  }

  /** The expiries, if a row expires up to a time. */
  #expiriesUpTo(timeMs: number): Float64Array | undefined {
    const expiries = this.#expiries;
    if (expiries === undefined || this.#firstExpiry > timeMs) return undefined;
    let first = lasting;
    for (let at = 0; at < this.#rows; at += 1) first = Math.min(first, expiries[this.#order[at] as number] as number);
    this.#firstExpiry = first;
    return first <= timeMs ? expiries : undefined;
  }

  #slotsIn({ from, to }: NameRange): Uint16Array {
    return this.#order.subarray(this.#positionOf(from), this.#positionOf(to));
  }

  #restAt(slot: number): string {
    return this.#keys.slice(slot === 0 ? 0 : this.#keyEnds[slot - 1], this.#keyEnds[slot]);
  }

  /** The position in `#order` of the first row from a key on. */
  #positionOf(name: string): number {
    if (name <= this.from) return 0;
    if (name >= this.to) return this.#rows;
    const rest = name.slice(this.#prefix.length);
    return firstWhere(0, this.#rows, (at) => this.#restAt(this.#order[at] as number) >= rest);
  }

  #isAt(at: number, name: string): boolean {
    return at < this.#rows && this.nameAt(this.#order[at] as number) === name;
  }

  #insert(at: number, name: string): number {
    const slot = this.#slots;
    assert(slot <= 0xff_ff, 'a chunk is made again before it runs out of slots');
    if (slot === this.#keyEnds.length) this.#resize(slot + 16 + (slot >> 3));
    this.#slots += 1;
    this.#keys += name.slice(this.#prefix.length);
    this.#keyEnds[slot] = this.#keys.length;
    this.#order.copyWithin(at + 1, at, this.#rows);
    this.#order[at] = slot;
    this.#rows += 1;
    return slot;
  }

  #resize(slots: number): void {
    this.#keyEnds = resized(this.#keyEnds, new Uint32Array(slots));
    this.#order = resized(this.#order, new Uint16Array(slots));
    this.#expiries &&= resized(this.#expiries, new Float64Array(slots));
    for (const column of this.#columns) resizeColumn(column, slots);
  }

  #setRow(slot: number, name: string, stored: Uint8Array): void {
    const expiry = expiryOf(stored) ?? lasting;
    if (expiry !== lasting) this.#expiries ??= new Float64Array(this.#keyEnds.length).fill(lasting);
    if (this.#expiries !== undefined) this.#expiries[slot] = expiry;
    this.#firstExpiry = Math.min(this.#firstExpiry, expiry);
    const cells = this.reader.cellsOf(keyOfName(name), stored);
    for (const [at, column] of this.#columns.entries()) {
      const old = column.codes[slot] as number;
      setCell(column, slot, cells[at]);
      if (column.codes[slot] !== old) this.#deadBytes += column.sizes[old] as number;
    }
  }
}

function hasUnusualCell(columns: readonly Column[], slot: number): boolean {
  for (let at = 0; at < columns.length; at += 1) if ((columns[at] as Column).codes[slot] === unusualCode) return true;
  return false;
}
