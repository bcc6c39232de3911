import { MemoryEngine } from '@flotilla/engine';
import { kvrpcpb } from '@flotilla/protocol';
import { clusterKeyOf } from '@flotilla/txn-format';
import { expect, test } from 'vitest';
import { createEngineRegionStorage } from '../src/engine-region-storage.ts';
import { transactionalRange } from '../src/records/key-walk.ts';
import { RecordCursor } from '../src/records/record-cursor.ts';

test.each([false, true])('a page that the engine cuts by its bytes is not the last; reverse: %s', async (isReverse) => {
  for (const valueBytes of [0, 250, 600, 1_000, 4_000]) {
    const storage = createEngineRegionStorage(new MemoryEngine());
    const context = kvrpcpb.Context.create();
    const value = new Uint8Array(valueBytes);
    const keys = Array.from({ length: 1_500 }, (_, place) => clusterKeyOf(Buffer.from(String(place))));
    await storage.write(
      context,
      1,
      keys.map((key) => ({ family: 'write', key, value })),
    );
    const opened = await storage.snapshot(context);
    if (opened.type === 'refused') return expect.fail('the snapshot was refused');
    const range = { ...transactionalRange(opened.value), isReverse, pagePairs: 1_024 };
    const cursor = new RecordCursor(opened.value, 'write', range);
    let records = 0;
    for (; ; records += 1, cursor.advance()) {
      if (cursor.needsLoad) await cursor.load();
      if (cursor.current === undefined) break;
    }
    expect({ valueBytes, records }).toEqual({ valueBytes, records: keys.length });
    await opened.value.close();
  }
});
