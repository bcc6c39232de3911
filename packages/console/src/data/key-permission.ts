// The permissions that the Data page needs. A collection of `undefined` stands for the raw keys.
import { collectionOfIndexRange, collectionPrefix, entriesPrefix, isReservedKey, prefixEnd } from '@flotilla/region';
import { type Demand, type KeySpan, spanOfKey, spanOfRange } from '@flotilla/security';

/** Whether the sender of a request has a permission. */
export type Allows = (demand: Demand) => boolean;

/** The permission to read the keys of all collections. */
export const readsAllCollections: Demand = {
  ...{ type: 'keys', area: 'collections', access: 'read' },
  ...spanOfRange(entriesPrefix, prefixEnd(entriesPrefix)),
};

/** The permission to read or write one key. */
export function usesKey(access: 'read' | 'write', collection: string | undefined, key: Uint8Array): Demand {
  return { type: 'keys', area: areaOf(collection), access, ...spanOfKey(grantedKeyOf(collection, key)) };
}

/** The permission to read all keys with a prefix. */
export function readsPrefix(collection: string | undefined, prefix: Uint8Array): Demand {
  const start = grantedKeyOf(collection, prefix);
  return { type: 'keys', area: areaOf(collection), access: 'read', ...spanOfRange(start, prefixEnd(start)) };
}

/** Tells which transactional keys a viewer may read; `undefined` for an administrator. An index tells of its whole collection. */
export function readableKeysOf(allows: Allows): ((key: Uint8Array) => boolean) | undefined {
  const noKey = new Uint8Array(0);
  const reads = (area: 'collections' | 'transactions', span: KeySpan) =>
    allows({ type: 'keys', area, access: 'read', ...span });
  if (allows({ type: 'admin' })) return undefined;
  return (key) => {
    const indexed = collectionOfIndexRange(key, key);
    if (indexed !== undefined) return allows(readsPrefix(indexed, noKey));
    return reads(isReservedKey(key) ? 'collections' : 'transactions', spanOfKey(key));
  };
}

function areaOf(collection: string | undefined): 'raw' | 'collections' {
  return collection === undefined ? 'raw' : 'collections';
}

function grantedKeyOf(collection: string | undefined, key: Uint8Array): Uint8Array {
  return collection === undefined ? key : Buffer.concat([collectionPrefix(collection), key]);
}
