// The cells of one field in one chunk, by the slots of their rows. Numbers and Dates lie in a typed array, and all else in a dictionary.
import { types } from 'node:util';
import { assert } from '@flotilla/runtime';

/** Plain data, so that a worker can hand a column over. */
export interface Column {
  /** One of the codes below, or a position in `values`. */
  codes: Uint16Array;
  /** Missing until a cell is a number or a Date. */
  numbers: Float64Array | undefined;
  readonly values: unknown[];
  valueBytes: number;
  /** Whether a cell may have the code `unusual`. */
  hasUnusual: boolean;
}

/** The cell is the number in `numbers`. */
export const numberCode = 0;
/** The cell is a Date of the milliseconds in `numbers`. */
export const dateCode = 1;
/** The cell is too large, or of a kind that columns do not hold. A query that needs the cell reads its row. */
export const unusualCode = 2;
/** From here on, a code is a position in `values`. */
export const firstValueCode = 3;

/** Stands for a cell that a column cannot hold. */
export const unusual: unique symbol = Symbol('unusual');

const maxCellBytes = 2_048;
/** A changed row looks for its value only in a dictionary up to this size. A larger one has few repetitions anyway. */
const maxSearchedValues = 512;

/** A column with room for so many cells, none of which is set. */
export function emptyColumn(slots: number): Column {
  const values = Array.from<unknown>({ length: firstValueCode });
  return { codes: new Uint16Array(slots), numbers: undefined, values, valueBytes: 0, hasUnusual: false };
}

/** `known` has the codes of the dictionary's values while a chunk is built. */
export function setCell(column: Column, slot: number, cell: unknown, known?: Map<unknown, number>): void {
  if (typeof cell === 'number' || (typeof cell === 'object' && types.isDate(cell))) {
    column.numbers ??= new Float64Array(column.codes.length);
    column.numbers[slot] = Number(cell);
    column.codes[slot] = typeof cell === 'number' ? numberCode : dateCode;
  } else column.codes[slot] = codeIn(column, cell, known);
}

/** The cell of a slot whose code is not `unusualCode`. */
export function cellAt({ codes, numbers, values }: Column, slot: number): unknown {
  const code = codes[slot] as number;
  if (code >= firstValueCode) return values[code];
  assert(code !== unusualCode, 'an unusual cell is read from its row');
  const number = (numbers as Float64Array)[slot] as number;
  return code === numberCode ? number : new Date(number);
}

/** A column for reading in which the values of the dictionary that pass a test are unusual too. */
export function withUnusualCells(column: Column, isUnusual: (value: unknown) => boolean): Column {
  const { codes, values } = column;
  if (!values.some(isUnusual)) return column;
  return { ...column, hasUnusual: true, codes: codes.map((code) => (isUnusual(values[code]) ? unusualCode : code)) };
}

/** Gives a column room for exactly so many cells. */
export function resizeColumn(column: Column, slots: number): void {
  column.codes = resized(column.codes, new Uint16Array(slots));
  column.numbers &&= resized(column.numbers, new Float64Array(slots));
}

/** Fills `into` with as much of `from` as it has room for. */
export function resized<Cells extends Uint16Array | Uint32Array | Float64Array>(from: Cells, into: Cells): Cells {
  into.set(from.subarray(0, into.length));
  return into;
}

/** About the memory that a column takes. */
export function bytesOfColumn({ codes, numbers, valueBytes }: Column): number {
  return 512 + codes.byteLength + (numbers?.byteLength ?? 0) + valueBytes;
}

function codeIn(column: Column, cell: unknown, known: Map<unknown, number> | undefined): number {
  const { values } = column;
  const isSearched = known === undefined && values.length <= maxSearchedValues;
  const code = isSearched ? values.indexOf(cell, firstValueCode) : (known?.get(cell) ?? -1);
  if (code >= 0) return code;
  const bytes = heapBytesOf(cell, maxCellBytes);
  if (bytes > maxCellBytes) {
    column.hasUnusual = true;
    return unusualCode;
  }
  assert(values.length <= 0xff_ff, 'a chunk is made again before its dictionary outgrows the codes');
  known?.set(cell, values.length);
  column.valueBytes += bytes;
  return values.push(cell) - 1;
}

/** About what V8 needs for a value and a reference to it. More than `room` for what would not reach another thread unchanged. */
function heapBytesOf(value: unknown, room: number): number {
  if (typeof value === 'string') return 32 + (Buffer.byteLength(value) === value.length ? 1 : 2) * value.length;
  if (typeof value === 'bigint') return 32 + value.toString(16).length;
  if (typeof value === 'symbol' || room < 0) return Number.POSITIVE_INFINITY;
  if (typeof value !== 'object' || value === null) return 24;
  if (types.isDate(value)) return 104;
  if (types.isUint8Array(value)) return 208 + value.buffer.byteLength;
  const isList = Array.isArray(value) || types.isSet(value);
  if (!isList && Object.prototype.toString.call(value) !== '[object Object]') return Number.POSITIVE_INFINITY;
  let bytes = 64;
  for (const inner of isList ? value : Object.entries(value).flat()) {
    bytes += heapBytesOf(inner, room - bytes);
    if (bytes > room) break;
  }
  return bytes;
}
