// The cells of one field in one chunk, by the slots of their rows. Numbers and Dates lie in a typed array, and all else in a dictionary.
import { types } from 'node:util';
import { assert } from '@flotilla/runtime';
import { bytesOfHeld, fieldsInArrayOf, heldValueOf } from './held-value.ts';

/** Plain data, so that a worker can hand a column over. */
export interface Column {
  /** One of the codes below, or a position in `values`. */
  codes: Uint16Array;
  /** Missing until a cell is a number or a Date. */
  numbers: Float64Array | undefined;
  readonly values: unknown[];
  /** The bytes of each of the `values`. */
  readonly sizes: number[];
  valueBytes: number;
  /** About the number of fields in those `values` that are arrays. No two rows share an array. */
  arrayFields: number;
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
/** A place in `values` and one in `sizes`. V8 lets an array grow by half. */
const bytesPerCode = 24;
/** A changed row looks for its value only in a dictionary up to this size. A larger one has few repetitions anyway. */
const maxSearchedValues = 512;

/** A column with room for so many cells, none of which is set. */
export function emptyColumn(slots: number): Column {
  const values = Array.from<unknown>({ length: firstValueCode });
  const sizes = values.map(() => 0);
  const codes = new Uint16Array(slots);
  return { codes, numbers: undefined, values, sizes, valueBytes: 0, arrayFields: 0, hasUnusual: false };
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

/** Copies the cells of some slots to the slots from `start` on. With `known`, a value that the dictionary has already is not added again. */
export function copyCells(
  from: Column,
  slots: Uint16Array,
  into: Column,
  start: number,
  known?: Map<unknown, number>,
): void {
  const newCodes = new Uint16Array(from.values.length);
  for (let at = 0; at < slots.length; at += 1) {
    const slot = slots[at] as number;
    const code = from.codes[slot] as number;
    if (code === unusualCode) into.hasUnusual = true;
    else if (code < firstValueCode) {
      into.numbers ??= new Float64Array(into.codes.length);
      into.numbers[start + at] = (from.numbers as Float64Array)[slot] as number;
    } else if (newCodes[code] === 0) {
      const value = from.values[code];
      newCodes[code] = known?.get(value) ?? addValue(into, value, from.sizes[code] as number, known);
    }
    into.codes[start + at] = code < firstValueCode ? code : (newCodes[code] as number);
  }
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

/** The memory that a column takes. The constant is for its objects, and for its place in the budget. */
export function bytesOfColumn({ codes, numbers, valueBytes }: Column): number {
  return 1_024 + codes.byteLength + (numbers?.byteLength ?? 0) + valueBytes;
}

function codeIn(column: Column, cell: unknown, known: Map<unknown, number> | undefined): number {
  if (typeof cell !== 'object') {
    const code = knownCodeOf(column, cell, known);
    if (code !== undefined) return code;
  }
  const bytes = bytesOfHeld(cell, maxCellBytes);
  if (bytes > maxCellBytes) {
    column.hasUnusual = true;
    return unusualCode;
  }
  const held = heldValueOf(cell);
  // Of all objects, only those that take no memory of their own can be in the dictionary already.
  if (typeof cell === 'object' && bytes > 0) return addValue(column, held, bytes, undefined);
  return (
    (typeof cell === 'object' ? knownCodeOf(column, held, known) : undefined) ?? addValue(column, held, bytes, known)
  );
}

function knownCodeOf({ values }: Column, value: unknown, known: Map<unknown, number> | undefined): number | undefined {
  if (known !== undefined || values.length > maxSearchedValues) return known?.get(value);
  const code = values.indexOf(value, firstValueCode);
  return code < 0 ? undefined : code;
}

function addValue(column: Column, value: unknown, bytes: number, known: Map<unknown, number> | undefined): number {
  const { sizes, values } = column;
  assert(values.length <= 0xff_ff, 'a chunk is made again before its dictionary outgrows the codes');
  known?.set(value, values.length);
  column.valueBytes += bytesPerCode + bytes;
  if (Array.isArray(value)) column.arrayFields += fieldsInArrayOf(bytes);
  sizes.push(bytes);
  return values.push(value) - 1;
}
