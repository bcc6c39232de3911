import { collectionOfIndexRange, collectionPrefix, indexCatalogKey } from '@flotilla/region';
import { prefixedContent } from '../entry-value.ts';

/** The limit of a transactional key. A row that a user has written may name a longer one. */
const maxKeyBytes = 8 * 1024;

/**
 * The keys that a lookup reads after some rows: the catalog if it is wanted, and the entry of each row. All lie in the one collection whose
 * indexes hold the range, whatever the rows say. There are none for any other range.
 */
export function targetsOfRows(
  range: { readonly start: Uint8Array; readonly end: Uint8Array },
  rows: readonly { readonly value: Uint8Array }[],
  withCatalog: boolean,
): Uint8Array[] {
  const collection = collectionOfIndexRange(range.start, range.end);
  if (collection === undefined) return [];
  const keys = withCatalog ? [indexCatalogKey(collection)] : [];
  const prefix = collectionPrefix(collection);
  for (const { value } of rows) {
    // A longer value is not even copied.
    if (value.length === 0 || value.length > maxKeyBytes) continue;
    const key = prefixedContent(prefix, value);
    if (key.length <= maxKeyBytes) keys.push(key);
  }
  return keys;
}
