import { collectionPrefix, entriesPrefix, hasPrefix, prefixEnd, splitEntryKey, successorOf } from '@flotilla/region';
import { utf8TextOf } from '@flotilla/runtime';
import type { PairReader } from '@flotilla/txn-client';
import { maxLockWaitMs } from './entry-ranges.ts';

/** Some neighbouring collections. */
export interface KeyPage {
  /** All keys of each collection, in order; `undefined` where it goes on behind the page, or a key is no text. A key that stays locked is among them. */
  readonly collections: ReadonlyMap<string, readonly string[] | undefined>;
  /** Where the next page begins, which is behind the last collection of this one. */
  readonly next: Uint8Array | undefined;
}

/** Reads up to `limit` keys of the collections whose names begin with `namePrefix`. */
export async function readKeyPage(
  reader: PairReader,
  namePrefix: string,
  from: Uint8Array | undefined,
  limit: number,
): Promise<KeyPage> {
  const first = Buffer.concat([entriesPrefix, Buffer.from(namePrefix)]);
  const range = { start: from ?? first, end: prefixEnd(first), isReverse: false, keysOnly: true, maxLockWaitMs };
  const stored: Uint8Array[] = [];
  for await (const run of reader.scanRuns(range, limit)) for (const { key } of run) stored.push(key);
  const collections = new Map<string, string[] | undefined>();
  let next: Uint8Array | undefined;
  for (const [at, storedKey] of stored.entries()) {
    const entry = splitEntryKey(storedKey);
    const prefix = entry && collectionPrefix(entry.name);
    const isEntry = entry !== undefined && prefix !== undefined && hasPrefix(storedKey, prefix);
    const isLast = at === limit - 1;
    if (isLast) next = isEntry ? prefixEnd(prefix) : successorOf(storedKey);
    if (!isEntry) continue;
    const key = utf8TextOf(entry.key);
    if (isLast || key === undefined) collections.set(entry.name, undefined);
    else if (collections.has(entry.name)) collections.get(entry.name)?.push(key);
    else collections.set(entry.name, [key]);
  }
  return { collections, next };
}
