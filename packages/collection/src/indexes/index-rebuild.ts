// An index of an earlier release gets rows 5 by a rebuild: a second index of the same definition is built as any other, while the first
// goes on serving. The step that makes the second one ready drops the first. A collection rebuilds one index at a time, which bounds the
// rows that its writers have to add.
import { compareKeys } from '@flotilla/region';
import {
  type BuildFailure,
  catalogLimits,
  currentRowsFormat,
  hasCurrentRows,
  type IndexCatalog,
  IndexRows,
  indexedEntry,
  isRebuild,
  markedVersion,
  type RowsFormat,
  type StoredIndex,
} from '@flotilla/txn-format';
import type { ConfinedTransaction } from './confined-collection.ts';

/** A new index, which a schema version adds. */
export function newIndexOf(
  { keys, kind, name, on, unique }: Omit<StoredIndex, 'id' | 'isReady'>,
  schemaVersion: string,
  format: RowsFormat,
): StoredIndex {
  const id = String(markedVersion(BigInt(schemaVersion), format));
  return { id, name, on, unique, keys, kind, isReady: false, hasOnlyUtcTexts: true };
}

/** Why the last rebuild of an index has failed, unless the next one may begin. */
export function rebuildFailureOf({ failures }: IndexCatalog, index: StoredIndex): BuildFailure | undefined {
  return failures.find(({ id }) => id === index.id);
}

/** The catalog with the rebuild that is due; the same catalog if there is none. */
export function withNextRebuild(catalog: IndexCatalog, schemaVersion: string): IndexCatalog {
  const { dropped, indexes } = catalog;
  if (indexes.some(isRebuild) || indexes.length + dropped.length >= catalogLimits.ids) return catalog;
  const old = indexes.find((one) => one.isReady && !hasCurrentRows(one) && !rebuildFailureOf(catalog, one));
  if (old === undefined || indexes.length > catalogLimits.indexes) return catalog;
  const { arrayFields, hasMovedRows, id: replaces } = old;
  const rebuild = { ...newIndexOf(old, schemaVersion, currentRowsFormat), arrayFields, hasMovedRows, replaces };
  return { ...catalog, generation: schemaVersion, indexes: [...indexes, rebuild] };
}

/** The catalog without the failures of those rebuilds whose two entries no longer have the same fields. */
export async function withoutRepaired(
  catalog: IndexCatalog,
  collection: string,
  tx: ConfinedTransaction,
): Promise<IndexCatalog> {
  let { failures } = catalog;
  for (const index of catalog.indexes) {
    const failure = rebuildFailureOf(catalog, index);
    if (failure?.keys === undefined) continue;
    const rows = new IndexRows(collection, index, currentRowsFormat);
    const keys = failure.keys.map((key) => Buffer.from(key, 'base64')).filter((key) => tx.isEntry(key));
    const [first = [], second = []] = (await tx.readPairs(keys)).map((pair) => rows.rowsOf(pair && indexedEntry(pair)));
    const collide = first.some((row) => second.some(({ key }) => compareKeys(key, row.key) === 0));
    if (!collide) failures = failures.filter((one) => one !== failure);
  }
  return failures === catalog.failures ? catalog : { ...catalog, failures };
}
