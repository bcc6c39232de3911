// A client must not replace a catalog with indexes that its format cannot hold (see `index-catalog.ts` of `txn-format`). That concerns clients of
// release 0.8, and earlier ones that log in with a password, which a node does not recognise.
import { errorpb } from '@flotilla/protocol';
import { catalogFormatOf, decodeCatalog, hidesIndexes } from '@flotilla/txn-format';

/** The refusal of a catalog that such a client has made from the stored one. */
export function olderCatalogRefusal(
  collection: string,
  stored: Uint8Array | undefined,
  written: Uint8Array,
): errorpb.Error | undefined {
  const format = catalogFormatOf(written);
  if (format >= 3 || stored === undefined) return undefined;
  const losesKinds = format === 1 && decodeCatalog(stored).indexes.some(({ kind }) => kind !== undefined);
  if (!losesKinds && !hidesIndexes(stored)) return undefined;
  const message = `collection ${JSON.stringify(collection)} has an index that needs a later release or is being built by one, so this version of the client cannot change its indexes; upgrade the client`;
  return errorpb.Error.create({ message, invalidRequest: { field: 'index_rows', reason: message } });
}
