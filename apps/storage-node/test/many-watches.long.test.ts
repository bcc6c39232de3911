import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connectEmbedded } from '@flotilla/coordination';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { expect, onTestFinished, test } from 'vitest';
import { testStorageNodeConfig } from '../src/config.ts';
import { startStorageNode } from '../src/start-storage-node.ts';

/** More than HTTP/2 lets a connection have as streams. */
const watchCount = 1_500;

test('one process may have more watches than a connection has streams', async () => {
  const dataDir = await mkdtemp(join(tmpdir(), 'flotilla-watches-'));
  const runtime = createSystemRuntime({ logger: silentLogger });
  const node = await startStorageNode({ ...testStorageNodeConfig, dataDir }, runtime, { version: '1.2.3' });
  const backend = await connectEmbedded({ schedulers: [node.addresses.scheduler], runtime });
  onTestFinished(async () => {
    await backend.close();
    await node.close();
    await rm(dataDir, { recursive: true, force: true });
  });
  const key = (position: number): Uint8Array => Buffer.from(`instance/${position}`);
  const watches = Array.from({ length: watchCount }, (_, position) => backend.watch({ key: key(position) }));
  // A watch begins with a report of progress. A write sent before that would queue behind all the openings, and could miss its deadline.
  for (const { value } of await Promise.all(watches.map((watch) => watch.next()))) expect(value?.type).toBe('progress');
  const changes = watches.map(async (watch) => {
    for await (const update of watch)
      if (update.type === 'events') return Buffer.from(update.events[0]!.kv.key).toString();
    return undefined;
  });
  for (let position = 0; position < watchCount; position += 100) {
    const operations = Array.from({ length: 100 }, (_, offset) => {
      return { type: 'put', key: key(position + offset), value: new Uint8Array(1) } as const;
    });
    await backend.transact({ compare: [], success: operations });
  }
  expect(await Promise.all(changes)).toEqual(watches.map((_, position) => `instance/${position}`));
});
