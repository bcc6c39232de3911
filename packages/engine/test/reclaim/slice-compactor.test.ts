import { SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import type { Level } from '../../src/level.ts';
import { LevelEngine } from '../../src/level-engine.ts';

// A real LevelDB takes its memory table within microseconds, so only a stand-in can be held at that moment.
test('a compaction waits for older snapshots, and writes wait until it has taken the memory table, not until it ends', async () => {
  const world = new SimulatedWorld(1);
  const runtime = world.createRuntime('engine');
  const events: string[] = [];
  let [newestLog, polls] = [1, 0];
  const level = {
    batch: () => {
      const keys: string[] = [];
      const add = (key: Uint8Array) => keys.push(Buffer.from(key).toString());
      return { put: add, del: add, write: async () => void events.push(...keys) };
    },
    approximateSize: async () => 0,
    compactRange: () => new Promise(() => events.push('compaction')),
  } as unknown as Level;
  const engine = new LevelEngine(level, { syncOlderLogs: async () => {} });
  const logs = async () => {
    polls += 1;
    return { newest: newestLog, bytes: 0 };
  };
  engine.trackDeletes({ logs, levelBytes: () => [], savedPiles: [], savePiles: async () => {} });
  const stop = new AbortController();
  engine.space!.reclaim({ runtime, signal: stop.signal });
  const put = (key: string) => {
    const batch = engine.batch();
    batch.put(Buffer.from(key), Buffer.of());
    return engine.write(batch, { sync: false });
  };
  const snapshot = engine.epochs.enter();
  await put('first');
  void engine.space!.compact([{ start: Buffer.from('a') }]);
  await world.advance(100);
  expect(events).toEqual(['first']);
  engine.epochs.leave(snapshot);
  expect(await world.runUntil(() => events.includes('compaction'), 100)).toBe(true);
  const second = put('second');
  const pollsBefore = polls;
  expect(await world.runUntil(() => polls > pollsBefore + 2, 100)).toBe(true);
  expect(events).toEqual(['first', 'compaction']);
  newestLog = 2;
  await world.advance(100);
  await second;
  expect(events).toEqual(['first', 'compaction', 'second']);
  stop.abort();
});
