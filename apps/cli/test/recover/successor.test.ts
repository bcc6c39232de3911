import { dataKey, MemoryEngine } from '@flotilla/engine';
import { SimulatedWorld } from '@flotilla/runtime';
import { clusterKeyOf, versionKeyOf } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { beginSuccessor } from '../../src/recover/successor.ts';

test("a successor keeps the history, but no saved dead ranges, whose regions' versions it will count again", async () => {
  const [kvEngine, raftEngine, schedulerEngine] = [new MemoryEngine(), new MemoryEngine(), new MemoryEngine()];
  const start = clusterKeyOf(Buffer.from('key'));
  const keys = [Buffer.of(0x74, 0, 0xff), start, versionKeyOf(start, 7n)].map((key) => dataKey('history', key));
  const batch = kvEngine.batch();
  for (const key of keys) batch.put(key, Buffer.alloc(18));
  await kvEngine.write(batch, { sync: true });
  const runtime = new SimulatedWorld(1).createRuntime('recover');
  await beginSuccessor({ kvEngine, raftEngine, schedulerEngine, runtime, timestampMs: 1, gcSafePointMs: 0 });
  expect(keys.map((key) => kvEngine.getSync(key) !== undefined)).toEqual([false, false, true]);
});
