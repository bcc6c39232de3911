// No run here waits for a periodic duty. The wall clock is set forward between runs, and a close without time stands for a kill.

import { randomBytes } from 'node:crypto';
import { readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { dataRange, openClassicLevelEngine, type StoredFamily, userKey } from '@flotilla/engine';
import { collectionPrefix } from '@flotilla/region';
import { currentVersion } from '@flotilla/scheduler-client';
import { UpkeepFile } from '@flotilla/server';
import { clusterKeyOf, userKeyOf } from '@flotilla/transaction';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { type Database, type OpenOptions, open, restore } from '../../src/index.ts';
import { temporaryDirectory } from '../databases.ts';

const mib = 1024 * 1024;
const hourMs = 3_600_000;
const noise = (length: number) => randomBytes(length).toString('base64').slice(0, length);
const letPass = (ms: number) => void vi.setSystemTime(Date.now() + ms);
const puts = (count: number, more = {}) =>
  Array.from({ length: count }, (_, n) => ({ type: 'put' as const, key: `key-${n}`, value: noise(10), ...more }));

afterEach(() => void vi.useRealTimers());

async function program(options: OpenOptions = {}, timeoutMs?: number) {
  const directory = await temporaryDirectory();
  const run = async <Result>(work?: (db: Database) => Promise<Result>) => {
    const db = await open(directory, { timeoutMs: 60_000, ...options });
    try {
      return await work?.(db);
    } finally {
      await db.close({ timeoutMs });
    }
  };
  return {
    directory,
    run,
    /** A busy machine needs more runs. */
    async runUntil(holds: () => Promise<boolean> | boolean) {
      for (let runs = 0; !(await holds()); runs += 1) {
        expect(runs).toBeLessThan(30);
        await run();
      }
    },
    bytesIn: (part: string) =>
      readdirSync(join(directory, part)).reduce((sum, name) => sum + statSync(join(directory, part, name)).size, 0),
    /** The records of keys, without those that the region keeps about itself. */
    async recordsIn(family: StoredFamily) {
      const engine = await openClassicLevelEngine({ path: join(directory, 'kv') });
      let count = 0;
      for await (const pairs of engine.iterate(dataRange(family, Uint8Array.of(), Uint8Array.of())))
        count += pairs.filter(({ key }) => userKeyOf(userKey(family, key)) !== undefined).length;
      await engine.close();
      return count;
    },
  };
}

describe.each<[string, OpenOptions, number?]>([
  ['close', {}],
  ['are cut off', {}, 0],
  ['share their directory', { shared: true }],
  ['listen', { listen: '127.0.0.1:0' }],
])('short runs that %s', (_, options, timeoutMs) => {
  test('compact the log, and give the space of deleted keys back', async () => {
    const { bytesIn, run, runUntil } = await program(options, timeoutMs);
    await run(async (db) => {
      for (let n = 0; n < 100; n += 1) await db.put(`key-${n}`, noise(mib / 8));
    });
    await run(async (db) => {
      for (let n = 1; n < 100; n += 1) await db.delete(`key-${n}`);
    });
    await runUntil(() => bytesIn('log') < 5 * mib && bytesIn('kv') < 2 * mib);
    expect(await run((db) => db.get('key-0'))).toHaveLength(mib / 8);
  });

  test('collect old versions', async () => {
    const { recordsIn, run, runUntil } = await program(options, timeoutMs);
    for (let n = 0; n < 2; n += 1) await run((db) => db.collection('prices').batch(puts(500)));
    expect(await recordsIn('history')).toBeGreaterThanOrEqual(500);
    await runUntil(async () => {
      letPass(hourMs);
      return (await recordsIn('history')) === 0;
    });
    expect(await run((db) => db.collection('prices').count())).toBe(500);
  });

  if (options.listen !== undefined) return;

  test('remove expired entries, also behind many that stay', async () => {
    const { recordsIn, run, runUntil } = await program(options, timeoutMs);
    await run(async (db) => {
      await db.collection('a').batch(puts(5_000, { ttlMs: 100 * hourMs }));
      await db.collection('b').batch(puts(200, { ttlMs: hourMs }));
    });
    letPass(2 * hourMs);
    await runUntil(async () => (await recordsIn('lock')) === 5_000);
  });

  test('end a lease that nobody renews, and keep one that is renewed', async () => {
    const { run } = await program(options, timeoutMs);
    const grant = async () =>
      (await run((db) => db.coordinator.backend.grantLease({ ttlMs: hourMs })))?.leaseId as bigint;
    const [left, kept] = [await grant(), await grant()];
    for (let n = 0; n < 4; n += 1) {
      letPass(0.75 * hourMs);
      await run((db) => db.coordinator.backend.keepLeaseAlive(kept));
    }
    await run(async ({ coordinator: { backend } }) => {
      await backend.keepLeaseAlive(kept);
      await expect(backend.keepLeaseAlive(left)).rejects.toMatchObject({ code: 'leaseNotFound' });
    });
  });
});

test('a collection of old versions goes on where the last run has left it', async () => {
  const { directory, recordsIn, run, runUntil } = await program();
  await run(async (db) => {
    for (const name of 'aaii') await db.collection(name).batch(puts(4_000));
  });
  // How far a run comes depends on the machine, so the test leaves the bookmark of a run that has come as far as "b".
  const from = Buffer.from(clusterKeyOf(collectionPrefix('b'))).toString('base64');
  const bookmark = async () => (await UpkeepFile.open(directory)).get('collectsFrom');
  (await UpkeepFile.open(directory)).set('collectsFrom', from);
  using noted = vi.spyOn(UpkeepFile.prototype, 'set');
  letPass(hourMs);
  await runUntil(async () => (await bookmark()) === undefined);
  expect(noted.mock.calls.some(([name, key]) => name === 'collectsFrom' && key && key !== from)).toBe(true);
  expect(await recordsIn('history')).toBe(4_000);
  letPass(hourMs);
  await runUntil(async () => (await recordsIn('history')) === 0);
  expect(await run((db) => db.collection('i').count())).toBe(4_000);
});

test('an archive has the raw keys of logs that short runs have compacted', async () => {
  const root = await temporaryDirectory();
  const archive = join(root, 'archive');
  const { bytesIn, run, runUntil } = await program({ archive });
  for (let n = 0; n < 8; n += 1) await run((db) => db.put(`key-${n}`, noise(mib)));
  await runUntil(() => bytesIn('log') < 7 * mib);
  await restore(archive, join(root, 'copy'));
  await using copy = await open(join(root, 'copy'));
  for (let n = 0; n < 8; n += 1) expect(await copy.get(`key-${n}`)).toHaveLength(mib);
});

test('damaged notes count as none, and the next run replaces them', async () => {
  const { directory, run } = await program();
  await run();
  writeFileSync(join(directory, 'UPKEEP'), '1 {"sweepsAfter":');
  await run();
  const notes = await UpkeepFile.open(directory);
  expect([notes.get('sweepsAfter'), notes.get('cutRuns'), notes.get('rebuiltIndexesFor')]).toEqual([
    undefined,
    undefined,
    currentVersion,
  ]);
});
