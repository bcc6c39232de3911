// A permission in a collection is a range of stored keys, each of which is the collection's prefix and then the user's key.
import { collectionPrefix, prefixEnd, splitEntryKey } from '@flotilla/region';
import { type GrantedKeys, grantedKeysOf, type KeyArguments } from './granted-keys.ts';

/** How a granted range says that it has no bound. */
const noBound = Uint8Array.of(0);

/** The stored range of the keys that the options name in a collection: all of them unless the options narrow it. @throws {CommandError} */
export function grantedEntriesOf(name: string, options: KeyArguments): GrantedKeys {
  const { from, key, prefix, to } = options;
  const isWhole = [from, key, prefix, to].every((option) => option === undefined);
  const keys = grantedKeysOf(isWhole ? { ...options, all: true } : options);
  const first = collectionPrefix(name);
  const stored = (bytes: Uint8Array): Uint8Array => Buffer.concat([first, bytes]);
  if (key !== undefined) return { key: stored(keys.key), rangeEnd: keys.rangeEnd };
  if (prefix !== undefined) return { key: stored(keys.key), rangeEnd: prefixEnd(stored(keys.key)) };
  return {
    key: from === undefined ? first : stored(keys.key),
    rangeEnd: to === undefined ? prefixEnd(first) : stored(keys.rangeEnd),
  };
}

/** The collection of a stored range, and the range within it; `undefined` unless the range lies in one collection. */
export function splitGrantedEntries({
  key,
  rangeEnd,
}: GrantedKeys): { readonly name: string; readonly keys: GrantedKeys } | undefined {
  const start = splitEntryKey(key);
  if (start === undefined) return undefined;
  const endingAt = (end: Uint8Array) => ({ name: start.name, keys: { key: start.key, rangeEnd: end } });
  if (rangeEnd.length === 0) return endingAt(rangeEnd);
  if (Buffer.compare(rangeEnd, prefixEnd(collectionPrefix(start.name))) === 0) return endingAt(noBound);
  const end = splitEntryKey(rangeEnd);
  return end?.name === start.name ? endingAt(end.key) : undefined;
}
