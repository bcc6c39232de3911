import { dataKey, dataRange, type Engine, userKey } from '@flotilla/engine';
import type { RecordRange, RegionStorage } from './region-storage.ts';

const noKey = new Uint8Array(0);

/** One region that holds all keys, over an engine and without replicas: for tools that play the protocol's cases, and for tests. */
export function createEngineRegionStorage(engine: Engine): RegionStorage {
  const whole = { startKey: noKey, endKey: noKey };
  return {
    view: () => ({
      type: 'done',
      value: { ...whole, regionId: 1, term: 1, version: 1, get: (family, key) => engine.getSync(dataKey(family, key)) },
    }),
    confirm: async () => undefined,
    async snapshot() {
      const snapshot = engine.snapshot();
      return {
        type: 'done',
        value: {
          ...whole,
          get: (family, key) => snapshot.get(dataKey(family, key)),
          getSync: (family, key) => snapshot.getSync(dataKey(family, key)),
          async scan(family, { end, isReverse, limit, maxBytes, start }: RecordRange) {
            const range = dataRange(family, start, end ?? noKey);
            const pairs = await snapshot.scan({ ...range, limit, maxBytes, reverse: isReverse });
            return pairs.map(({ key, value }) => ({ key: userKey(family, key), value }));
          },
          close: () => snapshot.close(),
        },
      };
    },
    async write(_context, _term, changes) {
      const batch = engine.batch();
      for (const { family, key, value } of changes) {
        if (value === undefined) batch.delete(dataKey(family, key));
        else batch.put(dataKey(family, key), value);
      }
      await engine.write(batch, { sync: false });
      return { error: undefined };
    },
  };
}
