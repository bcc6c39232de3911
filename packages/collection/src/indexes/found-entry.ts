import type { BytePair } from '@flotilla/txn-client';
import {
  contentStartOf,
  expiryOf,
  indexedEntry,
  isStructured,
  type RowSelection,
  type StoredPair,
} from '@flotilla/txn-format';
import type { CollectionShape, DecodedPair } from '../entries/collection-shape.ts';

/** An entry that a lookup gives, with the key of the row that has led to it. */
export type FoundEntry = DecodedPair & { readonly rowKey: Uint8Array };

/** How a lookup's collection decodes values. */
export type EntryDecoder = Pick<CollectionShape<unknown, unknown>, 'decodeAsIndexed'>;

/** Checks a row against the entry that it names; `undefined` unless the row gives that entry. The caller gets the value that the check has decoded. */
export function entryGivenBy(
  row: StoredPair,
  pair: BytePair | undefined,
  selection: RowSelection,
  shape: EntryDecoder,
): FoundEntry | undefined {
  if (pair === undefined || selection.isRepeat(row)) return undefined;
  const { commitTs, key, startTs, value } = pair;
  const decoded = shape.decodeAsIndexed(value);
  const isJson = !isStructured(value, contentStartOf(value));
  const isExact = decoded !== undefined && !(isJson && selection.rows.mayHaveRounded(decoded));
  const entry = isExact ? { key, value: decoded, isJson, expiresAtMs: expiryOf(value) } : indexedEntry(pair);
  return selection.gives(row, entry) ? { key, value, commitTs, startTs, decoded, rowKey: row.key } : undefined;
}
