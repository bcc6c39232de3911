import { dataKey, dataRange, type EngineSnapshot, userKey } from '@flotilla/engine';
import type { KeyRange } from '@flotilla/region';
import type { RecordSnapshot } from '../region-storage.ts';

/** The records that a snapshot of an engine has in a range of the cluster. */
export function recordsOf(snapshot: EngineSnapshot, { endKey, startKey }: KeyRange): RecordSnapshot {
  return {
    startKey,
    endKey,
    get: (family, key) => snapshot.get(dataKey(family, key)),
    getSync: (family, key) => snapshot.getSync(dataKey(family, key)),
    async scan(family, { end = endKey, isReverse, limit, maxBytes, start }) {
      const pairs = await snapshot.scan({ ...dataRange(family, start, end), limit, maxBytes, reverse: isReverse });
      return pairs.map(({ key, value }) => ({ key: userKey(family, key), value }));
    },
    close: () => snapshot.close(),
  };
}
