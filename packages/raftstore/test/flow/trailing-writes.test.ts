import { type Engine, MemoryDisk, MemoryEngine } from '@flotilla/engine';
import { SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { TrailingWrites } from '../../src/apply/trailing-writes.ts';
import { defaultRaftStoreConfig as config } from '../../src/config.ts';
import { StoreMetrics } from '../../src/metrics.ts';
import { SlowWriteWatch } from '../../src/slow-write-watch.ts';

test('the apply worker goes on as soon as there is room, not when all its writes have ended', async () => {
  const world = new SimulatedWorld(1);
  const { clock, logger, timers } = world.createRuntime('store');
  const metrics = new StoreMetrics();
  let count = 0;
  const writes = new TrailingWrites({
    kvEngine: { write: () => timers.sleep(100 * ++count) } as unknown as Engine,
    maxTrailingBytes: 3_500,
    timers,
    metrics,
    slowWrites: new SlowWriteWatch({ database: 'kv', config, clock, logger, metrics }),
    onFailure: () => {},
  });
  for (let number = 0; number < 5; number += 1) {
    const batch = new MemoryEngine(new MemoryDisk()).batch();
    batch.put(Uint8Array.of(1), new Uint8Array(999));
    void writes.write(batch, { sync: false, isAwaited: false });
  }
  const beganMs = world.nowMs;
  const waitedMs = writes.room().then(() => world.nowMs - beganMs);
  await world.advance(1_000);
  expect(await waitedMs).toBe(200);
});
