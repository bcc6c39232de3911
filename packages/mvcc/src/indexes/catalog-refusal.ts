// A client of release 0.4 cannot keep the rows of an index that has a kind. It finds a stand-in for such an index in the catalog, and
// `standInVersion` as the schema version (see `index-catalog.ts` of `txn-format`). So a store knows such a client by that version in
// a write of an entry or a step of a schema change, and by the missing format in a catalog that it writes. A client of release 0.8 does not see
// the indexes that a catalog hides, and so must not replace such a catalog.
import { errorpb } from '@flotilla/protocol';
import { catalogFormatOf, decodeCatalog, hidesIndexes } from '@flotilla/txn-format';

/** The refusal of such a client; `undefined` if it can keep all indexes of this stored catalog. */
export function olderClientRefusal(collection: string, catalog: Uint8Array | undefined): errorpb.Error | undefined {
  const names = decodeCatalog(catalog).indexes.flatMap(({ kind, name }) => (kind ? JSON.stringify(name) : []));
  if (names.length === 0) return undefined;
  const indexes = `${names.length === 1 ? 'the index' : 'the indexes'} ${names.join(', ')}`;
  const message = `collection ${JSON.stringify(collection)} has ${indexes}, which this version of the client cannot keep; upgrade the client to release 0.5 or later`;
  return errorpb.Error.create({ message, invalidRequest: { field: 'index_kind', reason: message } });
}

/** The refusal of a catalog that such a client has made from the stored one, and which would let all of them write. */
export function olderCatalogRefusal(
  collection: string,
  stored: Uint8Array | undefined,
  written: Uint8Array,
): errorpb.Error | undefined {
  const format = catalogFormatOf(written);
  if (format >= 3 || stored === undefined) return undefined;
  if (!hidesIndexes(stored)) return format === 1 ? olderClientRefusal(collection, stored) : undefined;
  const message = `collection ${JSON.stringify(collection)} has an index that needs release 0.9 or is being built by it, so this version of the client cannot change its indexes; upgrade the client`;
  return errorpb.Error.create({ message, invalidRequest: { field: 'index_rows', reason: message } });
}
