import { compareKeys, prefixEnd } from '@flotilla/region';
import { expiryOf } from '@flotilla/txn-format';
import { checkOptions } from '../call-options.ts';
import type { CollectionShape } from '../entries/collection-shape.ts';
import type { IndexCheck, IndexWorkOptions } from './index-calls.ts';
import type { IndexDependencies } from './index-dependencies.ts';
import { checkIndexName, reporterOf, workOptions } from './index-management.ts';
import { indexedEntry } from './index-row.ts';
import { entriesOfRows, pagesOf, readyIndex } from './index-view.ts';

const pairsPerPage = 256;
const maxNamedFaults = 100;

/** Compares an index with its collection in one snapshot: looks up the row of each entry, and then the entry of each row. */
export async function checkIndex<Key>(
  deps: IndexDependencies,
  shape: CollectionShape<unknown, Key>,
  name: string,
  options: IndexWorkOptions = {},
): Promise<IndexCheck<Key>> {
  checkOptions('checkIndex', options, workOptions);
  checkIndexName(name);
  const reader = await deps.snapshotReader({ signal: options.signal, timeoutMs: options.timeoutMs });
  const rows = await readyIndex(reader, shape.name, name);
  const report = await reporterOf(deps, shape as CollectionShape<unknown, unknown>, options);
  report(0);
  const found = { entries: 0, indexed: 0, missing: 0, stray: 0, faults: [] as IndexCheck<Key>['faults'][number][] };
  const note = (type: 'missing' | 'stray', rowValue: Uint8Array): void => {
    found[type] += 1;
    if (found.faults.length < maxNamedFaults) found.faults.push({ type, key: shape.keyOf(rows.entryKeyOf(rowValue)) });
  };
  let matched = 0;
  for await (const page of pagesOf(reader, shape.storedRange({}), pairsPerPage, pairsPerPage)) {
    const wanted = page.flatMap((pair) => rows.rowOf(indexedEntry(pair)) ?? []);
    const stored = await reader.readPairs(wanted.map((row) => (rows.fits(row) ? row.key : rows.prefix)));
    for (const [at, one] of wanted.entries()) {
      const { value } = one;
      const [, spare] = rows.placesOf(one);
      const [atSpare] = spare === undefined ? [] : await reader.readPairs([spare]);
      const row = atSpare !== undefined && compareKeys(atSpare.value, value) === 0 ? atSpare : stored[at];
      // Expiry goes by the present time, also in a snapshot. So an entry may have gone since its page was read.
      if (row === undefined || compareKeys(row.value, value) !== 0) {
        if ((await reader.readPairs([rows.entryKeyOf(value)]))[0] !== undefined) note('missing', value);
      } else if (expiryOf(value) === undefined) matched += 1;
    }
    found.entries += page.length;
    found.indexed += wanted.length;
    report(found.entries);
  }
  // A row that expires may outlive its entry. The entries of the others are read only if there are too many of them.
  const range = { start: rows.prefix, end: prefixEnd(rows.prefix), isReverse: false };
  let lasting = 0;
  for await (const { value } of reader.scanPairs(range)) if (expiryOf(value) === undefined) lasting += 1;
  for await (const page of lasting === matched ? [] : pagesOf(reader, range, pairsPerPage, pairsPerPage)) {
    const some = page.filter(({ value }) => expiryOf(value) === undefined);
    const entries = await entriesOfRows(reader, rows, some);
    for (const [at, { value }] of some.entries()) if (entries[at] === undefined) note('stray', value);
  }
  return found;
}
