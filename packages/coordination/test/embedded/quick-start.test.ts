import { existsSync } from 'node:fs';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { copyLevelDatabase } from '@flotilla/engine';
import type { MachineReader, RegionMachineKind } from '@flotilla/raftstore';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { openLocalNode } from '@flotilla/server/local-node';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createCoordinationMachine, machineRange, openEmbeddedCoordination } from '../../src/index.ts';

const patience = { timeout: 60_000 };

/** Starts a node, and returns the bytes that its machine reads while it loads. */
async function bytesOfLoad(dataDirectory: string): Promise<number> {
  let bytes = 0;
  const counting = (reader: MachineReader): MachineReader => ({
    ...reader,
    async *iterate(range) {
      for await (const pairs of reader.iterate(range)) {
        for (const { value } of pairs) bytes += value.length;
        yield pairs;
      }
    },
  });
  const real = createCoordinationMachine();
  const kind: RegionMachineKind = {
    ...real,
    create: (host) => real.create({ ...host, reader: counting(host.reader) }),
  };
  const node = await openLocalNode({
    runtime: createSystemRuntime({ logger: silentLogger }),
    dataDirectory,
    machines: [kind],
  });
  await vi.waitUntil(() => node.store.subscribe(machineRange.start, Buffer.of()).type === 'subscribed', patience);
  await node.close();
  return bytes;
}

test('a start reads only the values that are newer than the cache, and all of them when the cache is damaged', async () => {
  const root = await mkdtemp(join(tmpdir(), 'flotilla-coordination-'));
  onTestFinished(() => rm(root, { recursive: true }));
  const dataDirectory = join(root, 'data');
  const first = await openEmbeddedCoordination({ dataDirectory, machine: { imageAfterBytes: 50_000 } });
  await first.put({ key: Buffer.from('early'), value: Buffer.alloc(100_000) });
  const findCache = async () =>
    (await readdir(dataDirectory, { recursive: true })).find((name) => name.endsWith('.cache'));
  const file = join(dataDirectory, await vi.waitUntil(findCache, patience));
  await first.put({ key: Buffer.from('late'), value: Buffer.alloc(1_000) });
  await first.close();
  expect(await bytesOfLoad(dataDirectory)).toBeLessThan(2_000);

  const second = await openEmbeddedCoordination({ dataDirectory });
  const { kvs } = await second.range({ key: Buffer.from('a'), end: Buffer.from('z') });
  await second.close();
  expect(kvs.map(({ value }) => value.length)).toEqual([100_000, 1_000]);

  await copyLevelDatabase(dirname(file), join(root, 'to-repair'));
  expect(existsSync(join(root, 'to-repair', basename(file)))).toBe(false);

  await writeFile(file, (await readFile(file, 'latin1')).replace('early', 'earls'), 'latin1');
  expect(await bytesOfLoad(dataDirectory)).toBeGreaterThan(101_000);
});
