import { compareKeys, keyText, prefixEnd } from '@flotilla/region';
import type { BytePair, PairReader } from '@flotilla/txn-client';
import { expiryOf, type IndexRows, indexedEntry, type Row } from '@flotilla/txn-format';
import { checkOptions } from '../call-options.ts';
import type { CollectionShape } from '../entries/collection-shape.ts';
import type { IndexCheck, IndexWorkOptions } from './index-calls.ts';
import { omissionWarnings } from './index-definition.ts';
import type { IndexDependencies } from './index-dependencies.ts';
import { checkIndexName, reporterOf, workOptions } from './index-management.ts';
import { readyIndex } from './index-view.ts';
import { pagesOf } from './row-pages.ts';

const pairsPerPage = 256;
const maxNamedFaults = 100;

/** Compares an index with its collection in one snapshot: looks up the rows of each entry, and then the entry of each row. */
export async function checkIndex<Key>(
  deps: IndexDependencies,
  shape: CollectionShape<unknown, Key>,
  name: string,
  given: IndexWorkOptions = {},
): Promise<IndexCheck<Key>> {
  const options = checkOptions('checkIndex', given, workOptions);
  checkIndexName(name);
  const reader = await deps.snapshotReader({ signal: options.signal, timeoutMs: options.timeoutMs });
  const rows = await readyIndex(reader, shape.name, name);
  const report = await reporterOf(deps, shape as CollectionShape<unknown, unknown>, options);
  report(0);
  const comparison = new Comparison(reader, rows);
  for await (const page of pagesOf(reader, shape.storedRange({}), pairsPerPage, pairsPerPage)) {
    await comparison.findMissing(page);
    report(comparison.counts.entries);
  }
  await comparison.findStray();
  const faults = comparison.faults.map(({ entryKey, type }) => ({ type, key: shape.keyOf(entryKey) }));
  const warnings = omissionWarnings(
    shape.name,
    rows.index,
    [...comparison.arrayFields],
    [...comparison.unorderedParts],
  );
  return { ...comparison.counts, faults, ...(warnings.length > 0 && { warnings }) };
}

/** What a check has found so far. */
class Comparison {
  readonly counts = { entries: 0, indexed: 0, missing: 0, stray: 0 };
  readonly faults: { readonly type: 'missing' | 'stray'; readonly entryKey: Uint8Array }[] = [];
  /** As `StoredIndex.arrayFields`. */
  readonly arrayFields = new Set<number>();
  readonly unorderedParts = new Set<'value' | number>();
  readonly #reader: PairReader;
  readonly #rows: IndexRows;
  /** The stored rows without an expiry that their entries account for. */
  #matched = 0;

  constructor(reader: PairReader, rows: IndexRows) {
    this.#reader = reader;
    this.#rows = rows;
  }

  /** Looks up the rows of the next entries. */
  async findMissing(entries: readonly BytePair[]): Promise<void> {
    const wanted: Row[] = [];
    for (const pair of entries) {
      const entry = indexedEntry(pair);
      const own = this.#rows.rowsOf(entry);
      const positions = this.#rows.arrayFieldsOf(entry);
      for (const at of positions) this.arrayFields.add(at);
      const part = positions.length === 0 ? this.#rows.unorderedPartOf(entry) : undefined;
      if (part !== undefined) this.unorderedParts.add(part);
      this.counts.entries += 1;
      if (own.length > 0) this.counts.indexed += 1;
      if (wanted.push(...own) >= pairsPerPage) await this.#lookUp(wanted.splice(0));
    }
    if (wanted.length > 0) await this.#lookUp(wanted);
  }

  /** Follows `findMissing` of all entries. A row that expires may outlive its entry. The entries of the others are read only if there are too many. */
  async findStray(): Promise<void> {
    const rows = this.#rows;
    const range = { start: rows.prefix, end: prefixEnd(rows.prefix), isReverse: false };
    let lasting = 0;
    for await (const { value } of this.#reader.scanPairs(range)) if (expiryOf(value) === undefined) lasting += 1;
    if (lasting === this.#matched) return;
    for await (const page of pagesOf(this.#reader, range, pairsPerPage, pairsPerPage)) {
      const some = page.filter(({ value }) => expiryOf(value) === undefined);
      const entries = await this.#reader.readPairs(some.map(({ value }) => rows.entryKeyOf(value)));
      for (const [at, { key, value }] of some.entries()) {
        const entry = entries[at];
        if (rows.rowAt(key, rows.rowsOf(entry && indexedEntry(entry))) === undefined) this.#note('stray', value);
      }
    }
  }

  /** `wanted` has all rows of its entries. */
  async #lookUp(wanted: readonly Row[]): Promise<void> {
    const rows = this.#rows;
    const places = wanted.flatMap((row) => (rows.fits(row) ? rows.placesOf(row) : []));
    const found = await this.#reader.readPairs(places);
    const stored = new Map(places.map((place, at) => [keyText(place), found[at]?.value]));
    const lacking = new Map<string, Uint8Array>();
    for (const row of wanted) {
      const values = rows.placesOf(row).map((place) => stored.get(keyText(place)));
      const isStored = values.some((value) => value !== undefined && compareKeys(value, row.value) === 0);
      if (!isStored) lacking.set(keyText(row.value), row.value);
      else if (expiryOf(row.value) === undefined) this.#matched += 1;
    }
    for (const value of lacking.values()) {
      // Expiry goes by the present time, also in a snapshot. So an entry may have gone since its page was read.
      const [entry] = await this.#reader.readPairs([rows.entryKeyOf(value)]);
      if (entry !== undefined) this.#note('missing', value);
    }
  }

  #note(type: 'missing' | 'stray', rowValue: Uint8Array): void {
    this.counts[type] += 1;
    if (this.faults.length < maxNamedFaults) this.faults.push({ type, entryKey: this.#rows.entryKeyOf(rowValue) });
  }
}
