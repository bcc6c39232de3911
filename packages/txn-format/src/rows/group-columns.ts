// The groups of some totals lie in columns. A group is its position in all of them, its slot, and so costs no object of its own.
import { types } from 'node:util';
import { type Field, fieldAsJson } from '../values/field.ts';
import { compareValues, identityOf } from '../values/order.ts';
import { sortedTextOf } from '../values/time-text.ts';
import { ExactSum, lostIn, sumRule } from './exact-sum.ts';
import { sizeOfField } from './field-column.ts';
import { NumberMap } from './number-map.ts';

/** Hears by how many bytes the strings and bytes of a column have grown. */
export type Hold = (bytes: number) => void;

/** Finds the slot of a group by its fields. */
export class GroupSlots {
  /** For each grouping, the field of each group. */
  readonly columns: readonly Field[][];
  size = 0;
  readonly #hold: Hold;
  /** The groups of one field that is a number, by that field. */
  readonly #byNumber = new NumberMap();
  /** The groups of one field that is a string, by its `sortedTextOf`. */
  readonly #byString = new Map<unknown, number>();
  /** All others, by the texts of their fields. */
  readonly #byText = new Map<unknown, number>();
  /** Whether a group began with a bigint, for which an equal number would stand. */
  #hasBigints = false;

  constructor(groupings: number, hold: Hold) {
    this.columns = Array.from({ length: groupings }, () => []);
    this.#hold = hold;
  }

  /** As `slotOf` for one number, but `undefined` unless the group exists and its field cannot change. */
  knownSlotOf(field: number): number | undefined {
    return this.#hasBigints ? undefined : this.#byNumber.get(field);
  }

  /** A new group gets the next slot. The array is not kept. */
  slotOf(fields: readonly Field[]): number {
    const first = fields[0];
    // biome-ignore lint/suspicious/noDoubleEquals: only this operator compares a number with a bigint by value
    const only = typeof first === 'bigint' && Number(first) == (first as unknown) ? Number(first) : first;
    const isPlain = fields.length === 1 && (typeof only === 'number' || typeof only === 'string');
    const slots = isPlain ? this.#byString : this.#byText;
    const name = isPlain ? (typeof only === 'string' ? sortedTextOf(only) : only) : textOf(fields);
    const known = typeof name === 'number' ? this.#byNumber.get(name) : slots.get(name);
    if (known !== undefined) {
      for (let at = 0; at < fields.length; at += 1) {
        const column = this.columns[at] as Field[];
        if (standsFor(fields[at] as Field, column[known] as Field)) column[known] = fields[at] as Field;
      }
      return known;
    }
    for (let at = 0; at < fields.length; at += 1) {
      const field = fields[at] as Field;
      this.columns[at]?.push(field);
      this.#hold(sizeOfField(field));
    }
    this.#hasBigints ||= typeof first === 'bigint';
    if (typeof name === 'number') this.#byNumber.set(name, this.size);
    else slots.set(name, this.size);
    return this.size++;
  }

  /** Orders two groups by their fields. */
  compare(left: number, right: number): number {
    for (const column of this.columns) {
      const order = compareValues(column[left], column[right]);
      if (order !== 0) return order;
    }
    return 0;
  }
}

function textOf(fields: readonly Field[]): string {
  let text = '';
  for (const field of fields) {
    const identity = identityOf(field);
    text += `${identity.length} ${identity}`;
  }
  return text;
}

/** Of equal fields, such as 5 and 5n, always the same one is given, so that the order of the entries does not show. */
function standsFor(field: Field, equal: Field): boolean {
  if (typeof field === 'string') return field !== equal && field < (equal as string);
  if (typeof field !== 'object' || field === null) return typeof field === 'number' && typeof equal === 'bigint';
  if (types.isUint8Array(field) || types.isDate(equal)) return false;
  return types.isDate(field) || fieldAsJson(field).join() < fieldAsJson(equal).join();
}

/**
 * The sum of each group. A sum needs no object for as long as two numbers can hold it, as they can for whole numbers and amounts of money.
 *
 * Invariant: the terms of a group add up to exactly its two numbers, unless the first is NaN. The second is then a position in `#exacts`.
 */
export class SumColumn {
  /** For each group its rounded sum, and what the roundings have lost. */
  #pairs = new Float64Array(8);
  readonly #exacts: ExactSum[] = [];
  #size = 0;

  addGroup(): void {
    this.#size += 1;
    if (2 * this.#size <= this.#pairs.length) return;
    const pairs = new Float64Array(2 * this.#pairs.length);
    pairs.set(this.#pairs);
    this.#pairs = pairs;
  }

  add(slot: number, term: number | bigint): void {
    if (typeof term === 'bigint') this.#exact(slot).addBigint(term);
    else if (!this.#addToPair(slot, term)) this.#exact(slot).add(term);
  }

  total(slot: number): number | bigint {
    // One addition rounds once.
    const rounded = (this.#pairs[2 * slot] as number) + (this.#pairs[2 * slot + 1] as number);
    return Math.abs(rounded) <= Number.MAX_SAFE_INTEGER ? rounded : this.#exact(slot).total();
  }

  /** Whether a term of any group was a bigint. */
  hasBigints(): boolean {
    return this.#exacts.some((sum) => sum.hasBigints);
  }

  /** What `merge` takes, for each group. */
  cells(): unknown[] {
    const cells: unknown[] = [];
    for (let slot = 0; slot < this.#size; slot += 1) {
      const sum = this.#pairs[2 * slot] as number;
      const rest = this.#pairs[2 * slot + 1] as number;
      if (Number.isNaN(sum)) cells.push(this.#exact(slot).cell());
      else cells.push(rest === 0 ? sum : [rest, sum]);
    }
    return cells;
  }

  /** Adds what `cells` has given. @throws {Error} for anything else. */
  merge(slot: number, cell: unknown): void {
    if (Number.isFinite(cell)) this.add(slot, cell as number);
    else if (Array.isArray(cell) && cell.every(Number.isFinite)) for (const part of cell) this.add(slot, part);
    else if (typeof cell === 'string' && /^-?\d{1,1024}$/.test(cell)) this.add(slot, BigInt(cell));
    else this.#exact(slot).merge(sumRule(cell));
  }

  /** Returns false, and changes nothing, if the pair would lose a bit. An overflow, an infinity and a sum that has left its pair lose NaN. */
  #addToPair(slot: number, term: number): boolean {
    const pairs = this.#pairs;
    const sum = pairs[2 * slot] as number;
    const lost = lostIn(sum, term);
    if (lost !== 0) {
      const rest = pairs[2 * slot + 1] as number;
      if (lostIn(rest, lost) !== 0) return false;
      pairs[2 * slot + 1] = rest + lost;
    }
    pairs[2 * slot] = sum + term;
    return true;
  }

  #exact(slot: number): ExactSum {
    const sum = this.#pairs[2 * slot] as number;
    const rest = this.#pairs[2 * slot + 1] as number;
    if (Number.isNaN(sum)) return this.#exacts[rest] as ExactSum;
    const exact = new ExactSum();
    exact.add(rest);
    exact.add(sum);
    this.#pairs[2 * slot] = Number.NaN;
    this.#pairs[2 * slot + 1] = this.#exacts.push(exact) - 1;
    return exact;
  }
}

/** The lowest or the highest field of each group; null while it has none. */
export class ExtremeColumn {
  readonly fields: Field[] = [];
  readonly #direction: 1 | -1;
  readonly #hold: Hold;

  constructor(extreme: 'min' | 'max', hold: Hold) {
    this.#direction = extreme === 'min' ? -1 : 1;
    this.#hold = hold;
  }

  addGroup(): void {
    this.fields.push(null);
  }

  /** Passes over null. */
  add(slot: number, field: Field): void {
    const kept = this.fields[slot] as Field;
    if (field === null) return;
    const order = kept === null ? 1 : compareValues(field, kept) * this.#direction;
    if (order < 0 || (order === 0 && !standsFor(field, kept))) return;
    this.fields[slot] = field;
    this.#hold(sizeOfField(field) - sizeOfField(kept));
  }
}
