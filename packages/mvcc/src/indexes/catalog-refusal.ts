// A client of release 0.9 must not replace a catalog with indexes that are hidden from it (see `index-catalog.ts` of `txn-format`).
import { errorpb } from '@flotilla/protocol';
import { catalogFormat, catalogFormatOf, decodeCatalog, isHiddenFromFormer } from '@flotilla/txn-format';

/** The refusal of a catalog that such a client has made from the stored one. */
export function olderCatalogRefusal(
  collection: string,
  stored: Uint8Array | undefined,
  written: Uint8Array,
): errorpb.Error | undefined {
  if (catalogFormatOf(written) >= catalogFormat || !decodeCatalog(stored).indexes.some(isHiddenFromFormer))
    return undefined;
  const message = `collection ${JSON.stringify(collection)} has an index that needs a later release or is being built by one, so this version of the client cannot change its indexes; upgrade the client`;
  return errorpb.Error.create({ message, invalidRequest: { field: 'index_rows', reason: message } });
}
