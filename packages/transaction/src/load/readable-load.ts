// What a user may see of a store's load. A store applies this to its callers, and the console, which asks as a node, to its visitors.
import type { flotillapb } from '@flotilla/protocol';
import { collectionPrefix, isReservedKey, prefixEnd, successorOf } from '@flotilla/region';

type Area = 'raw' | 'transactions' | 'coordination' | 'collections';

/** Whether a user may read a range of keys. It has the shape of a check of permissions. */
export type AllowsReading = (demand: {
  readonly type: 'keys';
  readonly area: Area;
  readonly access: 'read';
  readonly start: Uint8Array;
  readonly end: Uint8Array | undefined;
}) => boolean;

/** The letter before a raw key in the cluster. */
export const rawLetter = 'r'.charCodeAt(0);
const hidden: flotillapb.LoadSpace = { kind: 'hidden', collection: '', indexId: '' };

/** The load without the names and keys that a user may not read. The calls of such collections remain as one sum. */
export function readableLoad(load: flotillapb.StoreLoadResponse, allows: AllowsReading): flotillapb.StoreLoadResponse {
  const reads = (area: Area, start: Uint8Array, isPrefix = true): boolean => {
    const end = isPrefix ? prefixEnd(start) : successorOf(start);
    return allows({ type: 'keys', area, access: 'read', start, end: end.length === 0 ? undefined : end });
  };
  const seesSpace = (space: flotillapb.LoadSpace | undefined): boolean =>
    space !== undefined && (space.collection === '' || reads('collections', collectionPrefix(space.collection)));
  const seesKey = (loadKey: flotillapb.LoadKey | undefined): boolean => {
    if (loadKey?.space === undefined) return false;
    const { isCut, key, space } = loadKey;
    if (key.length === 0 || space.collection !== '') return seesSpace(space);
    if (space.kind === 'raw') return key[0] === rawLetter && reads('raw', key.subarray(1), isCut);
    if (space.kind === 'etcd' || space.kind === 'coordination') return reads('coordination', key, isCut);
    return reads(isReservedKey(key) ? 'collections' : 'transactions', key, isCut);
  };
  const unseen = load.spaces.filter(({ space }) => !seesSpace(space));
  return {
    spanMs: load.spanMs,
    spaces: [
      ...load.spaces.filter(({ space }) => seesSpace(space)),
      ...(unseen.length === 0 ? [] : [{ space: hidden, tally: sumOfTallies(unseen) }]),
    ],
    clients: load.clients.map((row) => ({ ...row, uses: row.uses.filter(({ space }) => seesSpace(space)) })),
    keys: load.keys.filter(({ key }) => seesKey(key)),
    slowCalls: load.slowCalls.filter(({ key }) => seesKey(key)),
  };
}

function sumOfTallies(rows: readonly flotillapb.SpaceLoad[]): flotillapb.LoadTally {
  const sum = { reads: 0, writes: 0, refused: 0, bytesIn: 0, bytesOut: 0, timeMs: 0, examinedRows: 0, cachedRows: 0 };
  for (const { tally } of rows)
    for (const field of Object.keys(sum) as (keyof typeof sum)[]) sum[field] += tally?.[field] ?? 0;
  return sum;
}
