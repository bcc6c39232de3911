// A page is the beginning of a scan, and its cursor is a place between two stored keys: of entries, or of the rows of an index.
//
//   cursor   base64url of a checksum (6 bytes), and the place without the prefix of its collection or index
//
// A place does not move when entries come and go, and serves both directions. The checksum covers the prefix too, and so tells a damaged or foreign
// cursor. It is no signature. A forged cursor is harmless, since a place can only narrow the range of the call.
import { createHash } from 'node:crypto';
import { compareKeys, successorOf } from '@flotilla/region';
import type { BytePair } from '@flotilla/txn-client';
import { invalid, shown } from '../call-options.ts';
import type { StoredRange } from './collection-shape.ts';
import type { Entry } from './entry.ts';

/** Which page of a range is read. */
export interface PageOptions<Value, Key = string> {
  /** The most entries; 100 unless given. */
  readonly limit?: number | undefined;
  /** Reads the same range in descending order. */
  readonly reverse?: boolean | undefined;
  /** The cursor of the page before. Without one, and with `null` or an empty string, the page is the first. */
  readonly cursor?: string | null | undefined;
  /** Leaves out the entries for which it gives a falsy result. The call reads on until the page is full, or `maxExamined` is reached. */
  readonly filter?: ((entry: Entry<Value, Key>) => unknown) | undefined;
  /** The most entries that `filter` is asked about; 10,000 unless given. A page that ends there has a cursor, and may be short or empty. */
  readonly maxExamined?: number | undefined;
}

/** Some entries of one snapshot. */
export interface Page<Value, Key = string> {
  readonly entries: Entry<Value, Key>[];
  /** Leads to the next page, and is safe in a URL. Absent after the last page. */
  readonly cursor?: string;
}

/** The pair of an entry, with the key of the row that has led to it in an index. */
export type PlacedPair = BytePair & { readonly rowKey?: Uint8Array };

/** The names of the options that a page has beyond those of a scan. */
export const pageOptions = { cursor: true, filter: true, maxExamined: true } as const;

const defaults = { limit: 100, maxExamined: 10_000 };
const checksumBytes = 6;
/** The place behind a transactional key of the greatest length. */
const maxPlaceBytes = 8 * 1024 + 1;

/** Reads one page. */
export class Pager<Value, Key> {
  /** The limit of the scan. One entry beyond the page tells whether there is another page. */
  readonly scanLimit: number;
  readonly #limit: number;
  readonly #isReverse: boolean;
  readonly #cursor: string;
  readonly #filter: PageOptions<Value, Key>['filter'];
  readonly #maxExamined: number;
  /** Known once the scan has asked for its `rest`, and so before its first pair. */
  #prefix: Uint8Array = new Uint8Array(0);

  /** @throws {TransactionError} with code `invalidArgument`. */
  constructor({ cursor, filter, limit, maxExamined, reverse }: PageOptions<Value, Key>) {
    if (typeof (cursor ?? '') !== 'string') throw invalid(`cursor: must be a string, got ${shown(cursor)}`);
    if (filter !== undefined && typeof filter !== 'function')
      throw invalid(`filter: must be a function, got ${shown(filter)}`);
    if (reverse !== undefined && typeof reverse !== 'boolean')
      throw invalid(`reverse: must be true or false, got ${shown(reverse)}`);
    this.#limit = checkedCount('limit', limit);
    this.#maxExamined = checkedCount('maxExamined', maxExamined);
    this.#isReverse = reverse === true;
    this.#cursor = cursor ?? '';
    this.#filter = filter;
    this.scanLimit = filter === undefined ? this.#limit + 1 : Number.POSITIVE_INFINITY;
  }

  /**
   * The part of a range that lies beyond the cursor. All keys of the range begin with `prefix`.
   *
   * @throws {TransactionError} with code `invalidArgument` for a cursor that no page with this prefix has given.
   */
  rest(prefix: Uint8Array, range: StoredRange): StoredRange {
    this.#prefix = prefix;
    if (this.#cursor === '') return range;
    const tail = Buffer.from(this.#cursor.slice(0, 2 * maxPlaceBytes), 'base64url').subarray(checksumBytes);
    const place = Buffer.concat([prefix, tail]);
    if (place.length > maxPlaceBytes || cursorAt(prefix, place) !== this.#cursor)
      throw invalid(`cursor: ${shown(this.#cursor)} is damaged, or comes from another collection or index`);
    if (this.#isReverse) return compareKeys(place, range.end) < 0 ? { ...range, end: place } : range;
    return compareKeys(place, range.start) > 0 ? { ...range, start: place } : range;
  }

  /** Takes the page from a scan of the rest. */
  async read(
    pairs: AsyncIterable<PlacedPair>,
    entryOf: (pair: BytePair) => Entry<Value, Key>,
  ): Promise<Page<Value, Key>> {
    const filter = this.#filter;
    const entries: Entry<Value, Key>[] = [];
    let examined = 0;
    /** The key of the last entry of a full page, or else of the last that was examined. */
    let last = this.#prefix;
    const unfinished = () => ({ entries, cursor: cursorAt(this.#prefix, this.#isReverse ? last : successorOf(last)) });
    for await (const pair of pairs) {
      const isFull = entries.length === this.#limit;
      if (filter === undefined ? isFull : examined === this.#maxExamined) return unfinished();
      examined += 1;
      const entry = entryOf(pair);
      const isWanted = filter === undefined || Boolean(await filter(entry));
      if (isFull && isWanted) return unfinished();
      if (isFull) continue;
      last = pair.rowKey ?? pair.key;
      if (isWanted) entries.push(entry);
    }
    return { entries };
  }
}

function cursorAt(prefix: Uint8Array, place: Uint8Array): string {
  const checksum = createHash('sha256').update(`${prefix.length} `).update(place).digest().subarray(0, checksumBytes);
  return Buffer.concat([checksum, place.subarray(prefix.length)]).toString('base64url');
}

function checkedCount(option: keyof typeof defaults, given: unknown): number {
  if (given === undefined) return defaults[option];
  if (given === Number.POSITIVE_INFINITY || (Number.isSafeInteger(given) && (given as number) > 0))
    return given as number;
  throw invalid(`${option}: must be a whole number of at least 1, got ${shown(given)}`);
}
