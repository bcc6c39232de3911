// The permissions that the Data page needs. A collection of `undefined` stands for the raw keys.
import { collectionPrefix, entriesPrefix, prefixEnd } from '@flotilla/region';
import { type Demand, spanOfKey, spanOfRange } from '@flotilla/security';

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

function areaOf(collection: string | undefined): 'raw' | 'collections' {
  return collection === undefined ? 'raw' : 'collections';
}

function grantedKeyOf(collection: string | undefined, key: Uint8Array): Uint8Array {
  return collection === undefined ? key : Buffer.concat([collectionPrefix(collection), key]);
}
