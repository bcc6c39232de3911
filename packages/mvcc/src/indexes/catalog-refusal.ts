// A client of release 0.8 does not see the indexes that a catalog hides (see `index-catalog.ts` of `txn-format`), and so must not replace it.
import { errorpb } from '@flotilla/protocol';
import { catalogFormatOf, hidesIndexes } from '@flotilla/txn-format';

/** The refusal of a catalog that such a client has made from the stored one. */
export function olderCatalogRefusal(
  collection: string,
  stored: Uint8Array | undefined,
  written: Uint8Array,
): errorpb.Error | undefined {
  if (stored === undefined || catalogFormatOf(written) >= 3 || !hidesIndexes(stored)) return undefined;
  const message = `collection ${JSON.stringify(collection)} has an index that needs release 0.9 or is being built by it, so this version of the client cannot change its indexes; upgrade the client`;
  return errorpb.Error.create({ message, invalidRequest: { field: 'index_rows', reason: message } });
}
