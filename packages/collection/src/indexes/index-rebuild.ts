// An index of release 0.8 or earlier gets rows 4 by a rebuild: a second index of the same definition is built as any other, while the first
// goes on serving. The step that makes the second one ready drops the first. A collection rebuilds one index at a time, which bounds the
// rows that its writers have to add.
import { compareKeys } from '@flotilla/region';
import {
  type BuildFailure,
  catalogLimits,
  currentIdOf,
  hasCurrentRows,
  type IndexCatalog,
  IndexRows,
  indexedEntry,
  isRebuild,
  type StoredIndex,
} from '@flotilla/txn-format';
import type { ConfinedTransaction } from './confined-collection.ts';

/** A new index with rows 4, which a schema version adds. */
export function currentIndexOf(
  { keys, kind, name, on, unique }: Omit<StoredIndex, 'id' | 'isReady'>,
  schemaVersion: string,
): StoredIndex {
  return { id: currentIdOf(schemaVersion), name, on, unique, keys, kind, isReady: false, hasOnlyUtcTexts: true };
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
  const rebuild = { ...currentIndexOf(old, schemaVersion), arrayFields: old.arrayFields, replaces: old.id };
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
    const rows = new IndexRows(collection, index, true);
    const keys = failure.keys.map((key) => Buffer.from(key, 'base64')).filter((key) => tx.isEntry(key));
    const [first = [], second = []] = (await tx.readPairs(keys)).map((pair) => rows.rowsOf(pair && indexedEntry(pair)));
    const collide = first.some((row) => second.some(({ key }) => compareKeys(key, row.key) === 0));
    if (!collide) failures = failures.filter((one) => one !== failure);
  }
  return failures === catalog.failures ? catalog : { ...catalog, failures };
}
