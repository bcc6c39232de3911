// The cursor of a sorted page is a place in its order: the sort fields of an entry and its key, as JSON. Like any cursor it does not move
// when entries come and go, and serves both directions. Its checksum covers the order too.
import { keyText } from '@flotilla/region';
import { rowAsJson, type SortedRow, type SortField, sortedRowRule } from '@flotilla/txn-format';
import { cursorOf, damagedCursor, placeIn } from '../entries/cursor.ts';

/** Writes and reads the cursors of one order. */
export class SortCursor {
  readonly #scope: Uint8Array;
  readonly #keyStart: string;
  readonly #fields: number;
  readonly #isReverse: boolean;

  /** `rangePrefix` is that of the collection or the index, and `entryPrefix` that of the collection. */
  constructor(rangePrefix: Uint8Array, entryPrefix: Uint8Array, orderBy: readonly SortField[], isReverse: boolean) {
    this.#scope = Buffer.concat([rangePrefix, Buffer.from(JSON.stringify(orderBy))]);
    this.#keyStart = keyText(entryPrefix);
    this.#fields = orderBy.length;
    this.#isReverse = isReverse;
  }

  /** The place behind a row, in the direction of the page. */
  placeBehind(row: SortedRow): SortedRow {
    return this.#isReverse ? row : { ...row, key: `${row.key}\0` };
  }

  /** The cursor of that place. */
  behind(row: SortedRow): string {
    const { fields, key } = this.placeBehind(row);
    const json = rowAsJson({ fields, key: key.slice(this.#keyStart.length) });
    return cursorOf(this.#scope, Buffer.from(JSON.stringify(json)));
  }

  /** `undefined` for the empty cursor. @throws {TransactionError} with code `invalidArgument` for one that `behind` has not given. */
  placeOf(cursor: string): SortedRow | undefined {
    if (cursor === '') return undefined;
    const place = placeIn({ own: this.#scope }, cursor, Number.POSITIVE_INFINITY);
    try {
      const { fields, key } = sortedRowRule(JSON.parse(place.toString()));
      if (fields.length === this.#fields) return { fields, key: this.#keyStart + key };
    } catch {
      // Anybody can compute a checksum.
    }
    throw damagedCursor(cursor);
  }
}
