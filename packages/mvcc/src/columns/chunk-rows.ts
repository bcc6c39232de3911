// The rows of a chunk as plain data, and how a scan builds them.
import { keyText } from '@flotilla/region';
import { expiryOf } from '@flotilla/txn-format';
import { type Column, emptyColumn, resizeColumn, resized, setCell } from './column.ts';
import { type ColumnSource, RowReader } from './column-source.ts';

/** A range of users' keys by their `keyText`, without `to`. */
export interface NameRange {
  readonly from: string;
  readonly to: string;
}

/** The live rows of a range at one timestamp. A row's position in the arrays is its slot. */
export interface ChunkRows extends NameRange {
  /** The rows' keys one after another, each without the `commonPrefixOf` the range. */
  readonly keys: string;
  /** Where each slot's key ends in `keys`. */
  readonly keyEnds: Uint32Array;
  /** The slots in the order of their keys. */
  readonly order: Uint16Array;
  /** Infinite for a row that lasts. Missing if all do. */
  readonly expiries: Float64Array | undefined;
  /** One for each source of the load. */
  readonly columns: readonly Column[];
  /** The keys that a later timestamp may see otherwise: they are locked, have a later commit, or were left out as expired. */
  readonly unsettled: readonly string[];
}

/** A chunk ends early once its keys and dictionaries are as large as this. */
export const maxChunkBytes = 512 * 1024;
/** A load ends once its chunks have so many such bytes, since the store's thread takes them from a worker in one turn. */
const maxLoadBytes = 2 * 1024 * 1024;
const firstSlots = 32;

/** What all keys of a range begin with. */
export function commonPrefixOf({ from, to }: NameRange): string {
  let length = 0;
  while (length < from.length && from[length] === to[length]) length += 1;
  return from.slice(0, length);
}

/** Divides the keys that a scan passes into chunks, which cover the scanned range without a gap. */
export class ChunkBuilder {
  readonly #chunks: ChunkRows[] = [];
  readonly #reader: RowReader;
  readonly #isReverse: boolean;
  readonly #chunkRows: number;
  /** Where the open chunk begins, in the direction of the scan. */
  #edge: string;
  #open: OpenChunk;
  #closedBytes = 0;

  constructor(sources: readonly ColumnSource[], edge: string, isReverse: boolean, chunkRows: number) {
    this.#reader = new RowReader(sources);
    this.#edge = edge;
    this.#isReverse = isReverse;
    this.#chunkRows = chunkRows;
    this.#open = this.#begin();
  }

  get needsValues(): boolean {
    return this.#reader.needsValues;
  }

  get isFull(): boolean {
    return this.#closedBytes >= maxLoadBytes;
  }

  addUnsettled(key: Uint8Array): void {
    this.#open.unsettled.push(keyText(key));
  }

  /** Comes after `addUnsettled` for the same key. */
  addRow(key: Uint8Array, stored: Uint8Array): void {
    const open = this.#open;
    const { columns, known, names } = open;
    const name = keyText(key);
    const slot = names.push(name) - 1;
    if (slot === open.slots) {
      open.slots = Math.min(8 * slot, this.#chunkRows);
      for (const column of columns) resizeColumn(column, open.slots);
    }
    const expiry = expiryOf(stored);
    if (expiry !== undefined) {
      open.expiries ??= new Float64Array(this.#chunkRows).fill(Number.POSITIVE_INFINITY);
      open.expiries[slot] = expiry;
    }
    open.keyBytes += name.length;
    let bytes = open.keyBytes;
    const cells = this.#reader.cellsOf(key, stored);
    for (let at = 0; at < columns.length; at += 1) {
      const column = columns[at] as Column;
      setCell(column, slot, cells[at], known[at]);
      bytes += column.valueBytes;
    }
    if (names.length >= this.#chunkRows || bytes >= maxChunkBytes) this.#close(edgeBehind(name, this.#isReverse));
  }

  /** The chunks in the direction of the scan, which has ended at `edge`. */
  finish(edge: string): ChunkRows[] {
    if (edge !== this.#edge) this.#close(edge);
    return this.#chunks;
  }

  #begin(): OpenChunk {
    const { sources } = this.#reader;
    const columns = sources.map(() => emptyColumn(firstSlots));
    const known = sources.map(() => new Map<unknown, number>());
    return { names: [], keyBytes: 0, slots: firstSlots, columns, known, expiries: undefined, unsettled: [] };
  }

  #close(edge: string): void {
    const { columns, expiries, names, slots, unsettled } = this.#open;
    const range = this.#isReverse ? { from: edge, to: this.#edge } : { from: this.#edge, to: edge };
    const { length } = names;
    const prefix = commonPrefixOf(range).length;
    const keyEnds = new Uint32Array(length);
    const order = new Uint16Array(length);
    for (let slot = 0, end = 0; slot < length; slot += 1) {
      end += (names[slot] as string).length - prefix;
      keyEnds[slot] = end;
      order[slot] = this.#isReverse ? length - 1 - slot : slot;
    }
    for (const { valueBytes } of columns) this.#closedBytes += valueBytes;
    this.#closedBytes += keyEnds.at(-1) ?? 0;
    if (slots !== length) for (const column of columns) resizeColumn(column, length);
    this.#chunks.push({
      ...range,
      ...{ keyEnds, order, columns, unsettled },
      keys: names.map((name) => name.slice(prefix)).join(''),
      expiries: expiries && resized(expiries, new Float64Array(length)),
    });
    this.#edge = edge;
    this.#open = this.#begin();
  }
}

interface OpenChunk {
  readonly names: string[];
  keyBytes: number;
  slots: number;
  readonly columns: readonly Column[];
  readonly known: readonly Map<unknown, number>[];
  expiries: Float64Array | undefined;
  readonly unsettled: string[];
}

/** The bound of a range at which a scan stands once it has passed a key. */
export function edgeBehind(name: string, isReverse: boolean): string {
  return isReverse ? name : `${name}\0`;
}

/** The inverse of `keyText`. */
export function keyOfName(name: string): Buffer {
  return Buffer.from(name, 'latin1');
}
