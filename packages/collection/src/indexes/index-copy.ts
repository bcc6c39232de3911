import { indexCatalogKey } from '@flotilla/region';
import { assert } from '@flotilla/runtime';
import { type ReadView, ViewReader } from '@flotilla/txn-client';
import { decodeCatalog, isRebuild, type StoredIndex } from '@flotilla/txn-format';
import type { IndexOptions } from './index-calls.ts';
import { givenFieldsOf, infoOfDefinition } from './index-definition.ts';

/** What makes the same index on another collection. */
export interface IndexCopy {
  readonly name: string;
  /** The kind of keys with which to open the collection for `createIndex`. */
  readonly keys: StoredIndex['keys'];
  readonly options: IndexOptions;
}

/** The indexes that a collection has in a snapshot, those that are still being built included. */
export async function indexCopiesIn(snapshot: ReadView<unknown>, collection: string): Promise<IndexCopy[]> {
  return (await storedIndexesIn(snapshot, collection)).flatMap((index) => {
    if (isRebuild(index)) return [];
    const { unique, where } = infoOfDefinition(index);
    return {
      name: index.name,
      keys: index.keys,
      options: { on: givenFieldsOf(index), unique, ...(where && { where }) },
    };
  });
}

/** The names of those indexes, by the ids with which their rows begin. */
export async function indexNamesIn(snapshot: ReadView<unknown>, collection: string): Promise<Map<string, string>> {
  return new Map((await storedIndexesIn(snapshot, collection)).map(({ id, name }) => [id, name]));
}

async function storedIndexesIn(snapshot: ReadView<unknown>, collection: string): Promise<readonly StoredIndex[]> {
  assert(snapshot instanceof ViewReader, 'a snapshot comes from a client of transactions');
  const [catalog] = await snapshot.readPairs([indexCatalogKey(collection)]);
  return decodeCatalog(catalog?.value).indexes;
}
