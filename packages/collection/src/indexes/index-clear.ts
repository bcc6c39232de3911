// The `clear` of an index. The rows of one snapshot name the candidates, so the call ends however much others write, and misses no entry that
// moves within the range. Whoever deletes a candidate, a leader or a transaction, first checks that it still lies in the range.

import { observeMethods } from '@flotilla/client';
import { weightOfRange } from '@flotilla/client/routing';
import { keyOfText, keyText } from '@flotilla/region';
import { inMilliseconds } from '@flotilla/runtime';
import { admit, type BytePair } from '@flotilla/txn-client';
import { currentRowsFormat, expiryOf, IndexRows, indexedEntry, type Row } from '@flotilla/txn-format';
import {
  callOptions,
  checkOptions,
  invalid,
  type CollectionCallOptions as Options,
  type ReadOptions,
} from '../call-options.ts';
import type { Home } from '../entries/collection-home.ts';
import type { CollectionShape } from '../entries/collection-shape.ts';
import { isWithin, overlapOf } from '../entries/part-bounds.ts';
import { refuseInClosures } from '../entries/running-closures.ts';
import { indexWrites } from '../observed-calls.ts';
import { checkClearRange } from './clear-range.ts';
import { Clearing, clearSelectorOf } from './clearing.ts';
import { isAnsweredIn, rowsOfEntries } from './former-rows.ts';
import type { IndexClear, IndexRange, IndexValue } from './index-calls.ts';
import type { IndexDependencies } from './index-dependencies.ts';
import { holdsRow, isRange, type RowRange, rowRange, wholeFieldsOf, withoutEquals } from './index-range.ts';
import { IndexView, type LookupSource, readyIndex } from './index-view.ts';
import { type FoundRow, rowPages } from './row-pages.ts';

type Dependencies = IndexDependencies & { readonly home: Home };

/** Which entries a call deletes. `fields` are the whole first fields that all of them have. */
interface Target {
  readonly rows: IndexRows;
  readonly range: RowRange;
  readonly fields: readonly unknown[];
  /** Whether the rows were worked out from the entries, and are not those that leaders know. */
  readonly isDerived: boolean;
}

const rowsPerPage = 1_024;

/** An index outside transactions and snapshots. */
export class CollectionIndexView<Value, Key> extends IndexView<Value, Key, ReadOptions> implements IndexClear<Key> {
  readonly #shape: CollectionShape<unknown, Key>;
  readonly #name: string;
  readonly #deps: Dependencies;

  static {
    refuseInClosures(CollectionIndexView.prototype, (index) => index.#deps.home, {
      clear: 'tx.in(collection).delete(…) for each key',
    });
    observeMethods(CollectionIndexView.prototype, indexWrites);
  }

  constructor(shape: CollectionShape<Value, Key>, name: string, deps: Dependencies, source: LookupSource) {
    super(shape, name, source);
    this.#shape = shape as CollectionShape<unknown, Key>;
    this.#name = name;
    this.#deps = deps;
  }

  override async clear(
    ...args: [range?: IndexValue | (IndexRange<Key> & Options), options?: Options | undefined]
  ): Promise<number> {
    const bounds = args.length === 0 ? {} : checkedBounds<Key>(args[0]);
    checkOptions('clear', args[1], callOptions);
    const { signal = bounds.signal, timeoutMs = bounds.timeoutMs } = args[1] ?? {};
    const limits = inMilliseconds({ signal, timeoutMs }, invalid);
    const where = clearSelectorOf(this.#shape, bounds);
    const asked = withoutEquals(bounds);
    return admit(this.#deps, limits, weightOfRange(undefined), async () => {
      // It begins first, so an entry that has not changed since then is the one that the snapshot's rows name.
      const clearing = await Clearing.begin(this.#deps, where, limits);
      const reader = await this.#deps.snapshotReader(limits);
      const shape = this.#shape as CollectionShape<unknown, unknown>;
      const stored = await readyIndex(reader, shape.name, this.#name);
      const isDerived = !(await isAnsweredIn(reader, stored, shape, asked));
      const rows = isDerived ? new IndexRows(shape.name, stored.index, currentRowsFormat) : stored;
      const prefixField = asked === bounds ? 'prefix' : 'equals';
      const range = await rowRange(reader, rows, shape, asked, false, prefixField, 'clear');
      const target = { rows, range, fields: wholeFieldsOf(asked), isDerived };
      const rest = { start: range.start, end: range.end, isReverse: false };
      const pages = isDerived
        ? rowsOfEntries(reader, shape, rows, range)
        : rowPages(reader, rows, range, { rest, first: rowsPerPage, most: rowsPerPage });
      for await (const page of pages) await clearNamed(clearing, target, page);
      return clearing.count;
    });
  }
}

function checkedBounds<Key>(given: unknown): IndexRange<Key> & Options {
  if (given !== undefined && !isRange(given)) return { equals: given as IndexValue };
  checkClearRange(given, 'field');
  return { ...given };
}

/** Deletes the entries that a page of rows names, as far as they still lie in the range. */
async function clearNamed(clearing: Clearing, target: Target, page: readonly FoundRow[]): Promise<void> {
  const { fields, isDerived, range, rows } = target;
  range.inspect?.(page);
  // With `each`, several rows may name one entry.
  const foundAt = new Map(page.map((row) => [keyText(rows.entryKeyOf(row.value)), row.key]));
  const keys = [...foundAt.keys()].sort().map(keyOfText);
  const isInRange = (pair: BytePair): boolean => {
    const place = foundAt.get(keyText(pair.key)) as Uint8Array;
    return rows.rowsOf(indexedEntry(pair)).some((row) => liesIn(target, row, place));
  };
  // A leader compares only the keys of rows, which tell neither variants nor times apart. A row without an expiry is known to be its entry's.
  const piece = range.pieces?.find((one) => one.isExact && page.every(({ key }) => isWithin(one, key)));
  const isCertain =
    range.holds === undefined || piece !== undefined || page.every(({ value }) => expiryOf(value) === undefined);
  const isForLeaders = isCertain && !isDerived && range.admits === undefined && rows.variantOf(fields) === '';
  await clearing.clearKeys(
    keys,
    isForLeaders ? { ...overlapOf(range, piece ?? range), isReverse: false } : undefined,
    isInRange,
  );
}

/** Whether a row is the one that the snapshot had at `foundAt`, or lies in the range at whichever of its places it is stored. */
function liesIn({ fields, range, rows }: Target, row: Row, foundAt: Uint8Array): boolean {
  if (rows.variantOf(row.parts.slice(0, fields.length)) !== rows.variantOf(fields)) return false;
  if (range.admits?.(row.parts) === false) return false;
  return rows.rowAt(foundAt, [row]) !== undefined || rows.placesOf(row).every((key) => holdsRow(range, key));
}
