// The first rows of an ordered scan. A row is the sort fields of an entry and its stored key; the values stay where they are.
import { keyText } from '@flotilla/region';
import type { Steps } from '@flotilla/runtime';
import { also, count, flag, list, optional, type RecordRule, record, text } from '../record-rules.ts';
import { RowWorkError } from '../row-work-error.ts';
import type { Field } from '../values/field.ts';
import { compareValues } from '../values/order.ts';
import { cellOf, cellRule, fieldOf, sizeOfField } from './field-column.ts';
import { LeastItems } from './least-items.ts';
import type { FieldReaders } from './matcher.ts';
import { pathRule, rowWorkLimits } from './row-work.ts';

/** A field by which entries are sorted. */
export interface SortField {
  readonly path: string;
  readonly isDescending: boolean;
}

/** A row, or the place before it in the order. */
export interface SortedRow {
  readonly fields: readonly Field[];
  /** The `keyText` of the stored key. */
  readonly key: string;
}

/** Which rows are wanted. They sort by the fields, and then by their keys. */
export interface Ordering {
  readonly orderBy: readonly SortField[];
  /** Turns the whole order round, that of the keys too. */
  readonly isReverse: boolean;
  readonly keep: number;
  /** Only the rows from this place on, or in reverse those before it. */
  readonly from?: SortedRow | undefined;
}

/** A row as JSON holds it: the key, and then the fields. */
export function rowAsJson({ fields, key }: SortedRow): unknown {
  return [key, ...fields.map(cellOf)];
}

const cellsRule = list(1 + rowWorkLimits.paths, cellRule);
const keyRule = text(Number.POSITIVE_INFINITY);

/** The inverse of `rowAsJson`. */
export const sortedRowRule: RecordRule<SortedRow> = (json) => {
  const [key, ...fields] = cellsRule(json);
  return { key: keyRule(key), fields };
};

/** An ordering as JSON holds it. */
export function orderingAsJson(ordering: Ordering): unknown {
  return { ...ordering, from: ordering.from && rowAsJson(ordering.from) };
}

/** The inverse of `orderingAsJson`. One row beyond a page tells whether there is another page. */
export const orderingRule: RecordRule<Ordering> = also(
  record<Ordering>({
    orderBy: list(rowWorkLimits.paths, record<SortField>({ path: pathRule, isDescending: flag })),
    isReverse: flag,
    keep: also(count, (keep) => keep >= 1 && keep <= rowWorkLimits.sortedRows + 1),
    from: optional(sortedRowRule),
  }),
  ({ from, orderBy }) => orderBy.length > 0 && (from === undefined || from.fields.length === orderBy.length),
);

/** Keeps the first rows of an ordering. The result depends only on which rows were added or merged, and not on their order. */
export class BestRows {
  readonly ordering: Ordering;
  /** The size of the keys, strings and bytes that are held. */
  bytes = 0;
  /** For each field, 1 if its low values come first, and else -1. */
  readonly #signs: readonly number[];
  readonly #keySign: number;
  readonly #rows: LeastItems<SortedRow>;

  constructor(ordering: Ordering) {
    const { isReverse, keep, orderBy } = ordering;
    this.ordering = ordering;
    this.#keySign = isReverse ? -1 : 1;
    this.#signs = orderBy.map(({ isDescending }) => (isDescending === isReverse ? 1 : -1));
    this.#rows = new LeastItems(keep, (left, right) => this.#compare(left, right));
  }

  /** The rows that are held, in no particular order. */
  get held(): readonly SortedRow[] {
    return this.#rows.items;
  }

  /** False if no row with this first field can be among the best, so that the caller need not look at the rest of the row. */
  admits(first: Field): boolean {
    const { bound } = this.#rows;
    const { from } = this.ordering;
    const sign = this.#signs[0] as number;
    if (bound !== undefined && sign * compareValues(first, bound.fields[0]) > 0) return false;
    return from === undefined || sign * compareValues(first, from.fields[0]) >= 0;
  }

  /** Makes the function that adds a row with the stored key of its entry. It throws as `add` does. */
  adderOf<Row>(readerOf: FieldReaders<Row>): (key: Uint8Array, row: Row) => void {
    const readers = this.ordering.orderBy.map(({ isDescending, path }) => {
      const read = readerOf(path);
      return (row: Row) => sortFieldOf(read(row), isDescending);
    });
    const readFirst = readers[0] as (row: Row) => Field;
    return (key, row) => {
      if (this.admits(readFirst(row))) this.#add({ fields: readers.map((read) => read(row)), key: keyText(key) });
    };
  }

  /** Adds an entry by its stored key and its sort fields. Keeps neither the key's memory nor the array. @throws {RowWorkError} at a limit. */
  add(key: Uint8Array, fields: readonly Field[]): void {
    if (this.admits(fields[0] as Field)) this.#add({ fields: fields.slice(), key: keyText(key) });
  }

  /** The best rows in their order, without the first `skipped`. */
  rows(skipped = 0): Steps<SortedRow[]> {
    return this.#rows.sorted(skipped);
  }

  /** Adds one of the best rows of other entries. @throws {RowWorkError} at a limit. @throws {Error} for what `rowAsJson` cannot have given. */
  merge(json: unknown): void {
    const row = sortedRowRule(json);
    if (row.fields.length !== this.#signs.length) throw new Error('no row of this ordering');
    this.#add(row);
  }

  #add(row: SortedRow): void {
    const { from, isReverse } = this.ordering;
    const order = from === undefined ? 1 : this.#compare(row, from);
    if (order < 0 || (order === 0 && isReverse)) return;
    const dropped = this.#rows.add(row);
    if (dropped === row) return;
    this.bytes += sizeOf(row) - (dropped === undefined ? 0 : sizeOf(dropped));
    if (this.bytes <= rowWorkLimits.sortedBytes) return;
    throw new RowWorkError(
      `orderBy: the keys and sort fields of the entries up to the end of the page take more than ${rowWorkLimits.sortedBytes} bytes`,
    );
  }

  #compare(left: SortedRow, right: SortedRow): number {
    const signs = this.#signs;
    for (let at = 0; at < signs.length; at += 1) {
      const one = left.fields[at];
      const other = right.fields[at];
      // A field that rises with the keys, mostly a number, sends each row through all levels of the heap. No field is NaN.
      if (typeof one === 'number' && typeof other === 'number') {
        if (one !== other) return one < other ? -(signs[at] as number) : (signs[at] as number);
        continue;
      }
      const order = compareValues(one, other);
      if (order !== 0) return order * (signs[at] as number);
    }
    return left.key === right.key ? 0 : left.key < right.key ? -this.#keySign : this.#keySign;
  }
}

/** As in MongoDB, an array sorts by the element that would come first. */
export function sortFieldOf(found: unknown, isDescending: boolean): Field {
  if (!Array.isArray(found)) return fieldOf(found);
  const sign = isDescending ? -1 : 1;
  return fieldOf(
    found.reduce((first, element) => (sign * compareValues(element, first) < 0 ? element : first), found[0]),
  );
}

function sizeOf({ fields, key }: SortedRow): number {
  let bytes = key.length;
  for (const field of fields) bytes += sizeOfField(field);
  return bytes;
}
