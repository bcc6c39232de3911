// A slice of Buffer's pool keeps the whole pool alive, so nothing that lives long may be one.
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Database, open } from '../../src/index.ts';

let db: Database;
beforeAll(async () => {
  db = await open();
});
afterAll(() => db.close());

test.each([16, 1_000])('the %i bytes that a program is given have memory of their own', async (length) => {
  const bytes = Buffer.alloc(length, 'k');
  const blobs = db.collection(`blobs-${length}`, { keys: 'bytes', values: 'bytes' });
  const tuples = db.collection<{ bytes: Uint8Array }>(`tuples-${length}`, { keys: 'tuple', values: 'structured' });
  await Promise.all([db.put(bytes, bytes), blobs.put(bytes, bytes), tuples.put([bytes], { bytes })]);
  await db.bytes.transaction(async (tx) => tx.put(bytes, bytes));
  await db.coordinator.backend.put({ key: bytes, value: bytes });
  const [[raw], [blob], [tuple], { kvs }] = await Promise.all([
    Array.fromAsync(db.bytes.scan({ start: bytes })),
    Array.fromAsync(blobs.scan()),
    Array.fromAsync(tuples.scan()),
    db.coordinator.backend.range({ key: bytes }),
  ]);
  const given = {
    raw: [await db.bytes.get(bytes), raw?.key, raw?.value],
    collection: [await blobs.get(bytes), blob?.key, blob?.value, tuple?.key[0], tuple?.value.bytes],
    transaction: [await db.bytes.transaction((tx) => tx.get(bytes))],
    coordination: [kvs[0]?.key, kvs[0]?.value],
  };
  for (const [source, all] of Object.entries(given)) {
    for (const one of all) expect((one as Uint8Array).buffer.byteLength, source).toBeLessThan(length + 16);
  }
});

/** The bytes of all buffers that are alive. The second collection ends the first one's sweeping. */
function liveBytes(): number {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc');
  collect();
  collect();
  return process.memoryUsage().arrayBuffers;
}

/** The share of the pools that stay alive when each step has a pool of its own. */
async function keptShare(step: (at: number) => unknown): Promise<number> {
  const steps = 300;
  await step(steps);
  const before = liveBytes();
  for (let at = 0; at < steps; at += 1) {
    await step(at);
    for (let quarter = 0; quarter < 4; quarter += 1) Buffer.allocUnsafe(Buffer.poolSize / 4);
  }
  return (liveBytes() - before) / (steps * Buffer.poolSize);
}

test('the recent revisions of coordination keep no pools alive', async () => {
  const put = (at: number) => db.coordinator.backend.put({ key: Buffer.from('setting'), value: Buffer.from(`${at}`) });
  expect(await keptShare(put)).toBeLessThan(0.5);
});

test('the entries of a database in memory keep no pools alive', async () => {
  const notes = db.collection<string>('notes');
  expect(await keptShare((at) => notes.put(`${at}`, 'note'.repeat(50)))).toBeLessThan(0.5);
});

test('the reads and writes of a long transaction keep no pools alive', async () => {
  await db.transaction(async (tx) => {
    const step = async (at: number) => tx.put(`written ${at}`, (await tx.get(`read ${at}`)) ?? 'none');
    expect(await keptShare(step)).toBeLessThan(0.5);
  });
});
