import { randomBytes } from 'node:crypto';
import { readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { expect, onTestFinished, test } from 'vitest';
import { type Engine, openClassicLevelEngine } from '../src/index.ts';
import { LogEngine } from '../src/log/log-engine.ts';
import { NodeLogDisk } from '../src/log/node-log-disk.ts';
import { makeTemporaryDirectory } from './temporary-directory.ts';

const runtime = createSystemRuntime({ logger: silentLogger });
/** Random text is not compressed, so it can be found in a table. */
const newSecret = () => randomBytes(18).toString('base64');

async function directory(): Promise<string> {
  const path = await makeTemporaryDirectory();
  onTestFinished(() => rm(path, { recursive: true, force: true }));
  return path;
}

async function write(engine: Engine, key: string, value?: string): Promise<void> {
  const batch = engine.batch();
  if (value === undefined) batch.delete(Buffer.from(key));
  else batch.put(Buffer.from(key), Buffer.from(value));
  await engine.write(batch, { sync: false });
}

async function filesWith(path: string, secret: string): Promise<string[]> {
  const found: string[] = [];
  for (const name of await readdir(path, { recursive: true })) {
    if ((await readFile(join(path, name)).catch(() => '')).includes(secret)) found.push(name);
  }
  return found;
}

test('a purge rewrites the tables of the lowest level, and removes their links and the notes that name keys', async () => {
  const path = await directory();
  const engine = await openClassicLevelEngine({ path });
  const ending = new AbortController();
  onTestFinished(() => {
    ending.abort();
    return engine.close();
  });
  const space = engine.space!;
  space.reclaim({ runtime, signal: ending.signal });
  const flush = () => space.compact([{ start: Buffer.from('z'), end: Buffer.from('zz') }]);
  const [key, value] = [newSecret(), newSecret()];
  // Each flush makes a table that nothing overlaps. The table goes to level 2, with the old records beside the new.
  await write(engine, 'm', value);
  await write(engine, 'm', 'new');
  await flush();
  await write(engine, `n${key}`, value);
  await write(engine, `n${key}`);
  await flush();
  // A table in level 1 lets the purge's first pass end its markers there.
  for (const version of ['1', '2']) {
    await write(engine, 'a', version);
    await flush();
  }
  engine.integrity!.scrub({ runtime, bytesPerSecond: 0 });
  await expect.poll(async () => (await filesWith(path, value)).join()).toContain('verify');

  await space.purge!();
  expect(await filesWith(path, value)).toEqual([]);
  expect(await filesWith(path, key)).toEqual([expect.stringMatching(/^MANIFEST/)]);
  const pairs = await engine.scan({ start: new Uint8Array(0) });
  expect(pairs.map((pair) => `${pair.key}=${pair.value}`)).toEqual(['a=2', 'm=new']);
});

test('a purge of the log uses no old file again, and waits for readers', async () => {
  const path = await directory();
  const open = () => new LogEngine(new NodeLogDisk(path, runtime.clock), { segmentBytes: 16_384, extentBytes: 1_024 });
  const log = open();
  const secret = newSecret();
  for (let number = 0; number < 25; number += 1) {
    await write(log, `kept ${number}`, 'k'.repeat(1_000));
    await write(log, 'overwritten', secret.repeat(60));
  }
  await write(log, 'overwritten');
  const snapshot = log.snapshot();
  expect(await log.purge()).toBe(false);
  await snapshot.close();
  expect(await filesWith(path, secret)).not.toEqual([]);

  expect(await log.purge()).toBe(true);
  expect(await filesWith(path, secret)).toEqual([]);
  await log.close();
  const again = open();
  expect(await again.scan({ start: new Uint8Array(0) })).toHaveLength(25);
  await again.close();
});
