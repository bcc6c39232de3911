import { dataKey, type Engine } from '@flotilla/engine';
import { recordsOf } from './records/engine-records.ts';
import type { RegionStorage, RegionView } from './region-storage.ts';

const noKey = new Uint8Array(0);

/** One region that holds all keys, over an engine and without replicas: for tools that play the protocol's cases, and for tests. */
export function createEngineRegionStorage(engine: Engine): RegionStorage {
  const whole = { startKey: noKey, endKey: noKey };
  const view: RegionView = {
    ...whole,
    regionId: 1,
    term: 1,
    version: 1,
    get: (family, key) => engine.getSync(dataKey(family, key)),
    getMany: (family, keys) => engine.getMany(keys.map((key) => dataKey(family, key))),
  };
  return {
    view: () => ({ type: 'done', value: view }),
    confirm: async () => undefined,
    snapshot: async () => ({ type: 'done', value: recordsOf(engine.snapshot(), whole) }),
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
