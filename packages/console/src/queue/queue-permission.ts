import { collectionPrefix, prefixEnd } from '@flotilla/region';
import { type Demand, spanOfRange } from '@flotilla/security';
import { queueCollectionPrefix } from '@flotilla/transaction';

/** The permission to read or write all of a queue's collection. Jobs hold users' data, so `monitor` does not show them. */
export function usesQueue(access: 'read' | 'write', name: string): Demand {
  const start = collectionPrefix(queueCollectionPrefix + name);
  return { type: 'keys', area: 'collections', access, ...spanOfRange(start, prefixEnd(start)) };
}
