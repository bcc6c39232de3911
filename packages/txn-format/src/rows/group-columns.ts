// The groups of some totals lie in columns. A group is its position in all of them, its slot, and so costs no object of its own.
import { types } from 'node:util';
import { type Field, fieldAsJson } from '../values/field.ts';
import { compareValues, identityOf } from '../values/order.ts';
import { ExactSum, sumRule } from './exact-sum.ts';
import { sizeOfField } from './field-column.ts';

/** Hears by how many bytes the strings and bytes of a column have grown. */
export type Hold = (bytes: number) => void;

/** Finds the slot of a group by its fields. */
export class GroupSlots {
  /** For each grouping, the field of each group. */
  readonly columns: readonly Field[][];
  size = 0;
  readonly #hold: Hold;
  /** The groups of one field that is a number or a string, by that field. */
  readonly #byField = new Map<unknown, number>();
  /** All others, by the texts of their fields. */
  readonly #byText = new Map<unknown, number>();

  constructor(groupings: number, hold: Hold) {
    this.columns = Array.from({ length: groupings }, () => []);
    this.#hold = hold;
  }

  /** A new group gets the next slot. The array is not kept. */
  slotOf(fields: readonly Field[]): number {
    const [first] = fields;
    // biome-ignore lint/suspicious/noDoubleEquals: only this operator compares a number with a bigint by value
    const only = typeof first === 'bigint' && Number(first) == (first as unknown) ? Number(first) : first;
    const isPlain = fields.length === 1 && (typeof only === 'number' || typeof only === 'string');
    const slots = isPlain ? this.#byField : this.#byText;
    const name = isPlain ? only : textOf(fields);
    const known = slots.get(name);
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
    slots.set(name, this.size);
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
  if (typeof field !== 'object' || field === null) return typeof field === 'number' && typeof equal === 'bigint';
  if (types.isUint8Array(field) || types.isDate(equal)) return false;
  return types.isDate(field) || fieldAsJson(field).join() < fieldAsJson(equal).join();
}

/** The sum of each group. A sum is a plain number for as long as its terms and itself are safe integers. */
export class SumColumn {
  readonly #sums: (number | ExactSum)[] = [];

  addGroup(): void {
    this.#sums.push(0);
  }

  add(slot: number, term: number | bigint): void {
    const sum = this.#sums[slot];
    if (typeof term === 'bigint') this.#exact(slot).addBigint(term);
    else if (typeof sum === 'number' && Number.isSafeInteger(term) && Number.isSafeInteger(sum + term))
      this.#sums[slot] = sum + term;
    else this.#exact(slot).add(term);
  }

  total(slot: number): number | bigint {
    const sum = this.#sums[slot] as number | ExactSum;
    return typeof sum === 'number' ? sum : sum.total();
  }

  /** Whether a term of any group was a bigint. */
  hasBigints(): boolean {
    return this.#sums.some((sum) => typeof sum !== 'number' && sum.hasBigints);
  }

  /** What `merge` takes, for each group. */
  cells(): unknown[] {
    return this.#sums.map((sum) => (typeof sum === 'number' ? sum : sum.cell()));
  }

  /** The sum of a group as release 0.8 sends it. */
  state(slot: number): unknown {
    return this.#exact(slot).state();
  }

  /** Adds what `cells` or `state` has given. @throws {Error} for anything else. */
  merge(slot: number, cell: unknown): void {
    if (Number.isFinite(cell)) this.add(slot, cell as number);
    else if (Array.isArray(cell) && cell.every(Number.isFinite)) for (const part of cell) this.add(slot, part);
    else if (typeof cell === 'string' && /^-?\d{1,1024}$/.test(cell)) this.add(slot, BigInt(cell));
    else this.#exact(slot).merge(sumRule(cell));
  }

  #exact(slot: number): ExactSum {
    const sum = this.#sums[slot] as number | ExactSum;
    if (typeof sum !== 'number') return sum;
    const exact = new ExactSum();
    exact.add(sum);
    this.#sums[slot] = exact;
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
