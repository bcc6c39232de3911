import { rm } from 'node:fs/promises';
import { createSeededRandom } from '@flotilla/runtime';
import { expect, onTestFinished, test } from 'vitest';
import { DamageError, MemoryEngine, openClassicLevelEngine } from '../src/index.ts';
import { ValueCache } from '../src/value-cache.ts';
import { OperationBatch } from '../src/write-batch.ts';
import { makeTemporaryDirectory } from './temporary-directory.ts';

const key = Buffer.from('ship');

async function openOnDisk() {
  const path = await makeTemporaryDirectory();
  const engine = await openClassicLevelEngine({ path, checksums: true });
  onTestFinished(() => engine.close().then(() => rm(path, { recursive: true })));
  return engine;
}

function putting(value: string, otherKeys = 0) {
  const batch = new OperationBatch();
  for (let other = 0; other < otherKeys; other += 1) batch.put(Buffer.from(`other ${other}`), key);
  batch.put(key, Buffer.from(value));
  return batch;
}

test('a cache gives the latest value or none, while its ring grows and turns, and its keys share slots', () => {
  const random = createSeededRandom(1);
  const cache = new ValueCache(8192, new MemoryEngine().integrity);
  const latest = new Map<string, string>();
  let hits = 0;
  for (let step = 0; step < 20_000; step += 1) {
    const name = String(random.integer(0, 120));
    const found = cache.get(Buffer.from(name));
    if (found === undefined) cache.set(Buffer.from(name), Buffer.from(latest.get(name) ?? ''));
    else {
      hits += 1;
      expect(String(found)).toBe(latest.get(name) ?? '');
    }
    if (random.integer(0, 4) > 0) continue;
    const batch = new OperationBatch();
    batch.delete(Buffer.from(name));
    cache.forget(batch);
    latest.set(name, String(step).repeat(random.integer(0, step % 100 === 0 ? 1_000 : 12)));
  }
  expect(hits).toBeGreaterThan(4_000);
});

test.each([0, 20_000])('a key that was read changes with a batch of %i other keys', async (otherKeys) => {
  const engine = await openOnDisk();
  for (const value of ['Fram', 'Endurance']) {
    const written = engine.write(putting(value, otherKeys), { sync: false });
    expect(String(engine.getSync(key))).toBe(value);
    await written;
    expect(String(engine.getSync(key))).toBe(value);
  }
});

test('a key that was read is refused as soon as its range counts as damaged', async () => {
  const engine = await openOnDisk();
  await engine.write(putting('Fram'), { sync: false });
  engine.getSync(key);
  const condemned = engine.integrity?.condemn([{ start: key }], 'the replicas differ');
  expect(() => engine.getSync(key)).toThrow(DamageError);
  await condemned;
});

test('a reader may change the bytes that it was given', async () => {
  for (const engine of [await openOnDisk(), new MemoryEngine()]) {
    await engine.write(putting('Fram'), { sync: false });
    const [scanned] = await engine.scan({ start: key, limit: 1 });
    for (const bytes of [engine.getSync(key), engine.getSync(key), scanned?.key, scanned?.value]) bytes?.fill(0);
    expect(String(engine.getSync(key))).toBe('Fram');
  }
});
