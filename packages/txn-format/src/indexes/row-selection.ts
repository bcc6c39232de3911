import { compareKeys, keyText } from '@flotilla/region';
import { contentOf, expiryOf } from '../entry-value.ts';
import type { IndexedEntry, IndexRows, Row, StoredPair } from './index-rows.ts';

/** The keys of the rows that a lookup asks for, and the direction in which it reads them. */
export interface RowRange {
  readonly start: Uint8Array;
  readonly end: Uint8Array;
  readonly isReverse: boolean;
  /** Tells the rows that the lookup asks for, where those are not all from `start` to `end`. */
  readonly holds?: ((rowKey: Uint8Array) => boolean) | undefined;
  /** Tells them by the fields as the entry has them, where their keys cannot. */
  readonly admits?: ((parts: Row['parts']) => boolean) | undefined;
}

/** A selection that has met more entries with several rows forgets their first rows, and works them out again. */
const maxRemembered = 16_384;

/**
 * Decides which stored rows give their entries to one lookup. A row does not if its entry no longer accounts for it, or has another
 * variant of the fields. Of an entry's rows in the range only the first does. That follows from the entry and the range alone, so a
 * lookup that is read in pieces, each with a selection of the whole range, gives every entry once.
 */
export class RowSelection {
  readonly rows: IndexRows;
  readonly #range: RowRange;
  readonly #fieldCount: number;
  readonly #variant: string;
  /** Whether an entry can have several rows in the range. */
  readonly #hasRepeats: boolean;
  /** The key of an entry's first row, by the `keyText` of the entry's own key. So an entry is not read again for each of its rows. */
  #firstRows: Map<string, Uint8Array> | undefined;

  /** `fields` are the whole first fields that all rows of the range have. */
  constructor(rows: IndexRows, range: RowRange, fields: readonly unknown[]) {
    this.rows = rows;
    this.#range = range;
    this.#fieldCount = fields.length;
    this.#variant = rows.variantOf(fields);
    this.#hasRepeats = rows.eachAt >= fields.length;
  }

  /** Whether each row without an expiry is certain. */
  get trustsLastingRows(): boolean {
    return !this.#hasRepeats && this.#variant === '' && this.#range.admits === undefined;
  }

  /** Whether a row counts without a look at its entry. */
  isCertain(row: StoredPair): boolean {
    return this.trustsLastingRows && expiryOf(row.value) === undefined;
  }

  /** Whether a row is known to repeat an entry, which then need not be read. */
  isRepeat(row: StoredPair): boolean {
    const first = this.#firstRows?.get(keyText(contentOf(row.value)));
    return first !== undefined && compareKeys(first, row.key) !== 0;
  }

  /** Whether a row gives its entry. */
  gives(row: StoredPair, entry: IndexedEntry): boolean {
    if (this.isRepeat(row)) return false;
    const { rows } = this;
    const { admits } = this.#range;
    const parts = rows.eachAt < 0 && admits === undefined ? rows.fieldsOf(entry) : undefined;
    // Nearly every entry has one row in one place, which need not be made.
    if (parts !== undefined && rows.variantOf(parts) === '')
      return this.#variant === '' && rows.isKeyOf(row.key, parts, entry.key);
    const own = rows.rowsOf(entry).filter((one) => admits?.(one.parts) !== false);
    const found = rows.rowAt(row.key, this.#hasRepeats && own.length > 1 ? this.#firstOf(own) : own);
    return found !== undefined && rows.variantOf(found.parts.slice(0, this.#fieldCount)) === this.#variant;
  }

  /** The first of an entry's rows in the range, if it has one there. */
  #firstOf(own: readonly Row[]): Row[] {
    const { end, holds, isReverse, start } = this.#range;
    let first: Row | undefined;
    for (const row of own) {
      if (compareKeys(row.key, start) < 0 || compareKeys(row.key, end) >= 0 || holds?.(row.key) === false) continue;
      if (first === undefined || compareKeys(row.key, first.key) > 0 === isReverse) first = row;
    }
    if (first === undefined) return [];
    if (this.#firstRows === undefined || this.#firstRows.size >= maxRemembered) this.#firstRows = new Map();
    this.#firstRows.set(keyText(contentOf(first.value)), first.key);
    return [first];
  }
}
