import { ArchiveCatalog, ArchiveFiles, openArchiveAt } from '@flotilla/archive';
import { createRawClient } from '@flotilla/client';
import { flotillapb } from '@flotilla/protocol';
import { SimulatedWorld } from '@flotilla/runtime';
import { TestCluster } from '@flotilla/test-harness';
import { expect, onTestFinished, test } from 'vitest';
import { Operation } from '../src/archive/days/operation.ts';
import { restoredState } from '../src/archive/restored-state.ts';
import { SimulatedArchive } from '../src/archive/simulated-archive.ts';

/** Three stores in virtual time, which have `raw/zz` before their archive is started. */
async function archived({ hasOldKey = true } = {}) {
  const cluster = await TestCluster.start(3, { seed: 1 });
  onTestFinished(() => cluster.close());
  const archive = new SimulatedArchive(cluster, {});
  const client = createRawClient({ ...cluster.transactionClientOptions('writer'), config: {} });
  const put = (key: string, value: string) => cluster.run(client.put(Buffer.from(key), Buffer.from(value)));
  if (hasOldKey) await put('raw/zz', 'old');
  const order = flotillapb.StartArchiveRequest.create({ url: archive.target.url, keepMs: 86_400_000 });
  const starting = archive.order('start', (supervisor) => supervisor.startArchive(order));
  await cluster.run(starting, 120_000);
  await cluster.sleep(2_000);
  const files = new ArchiveFiles(archive.access, cluster.clock, new AbortController().signal);
  return {
    archive,
    client,
    cluster,
    put,
    /** The writer ends as in a crash. Resolves with the changes of raw keys in the archive, and with the state that a restore gives. */
    async lose() {
      await cluster.run(archive.close());
      const read = await Promise.all((await files.sequences()).map((sequence) => files.readChanges(sequence)));
      const blocks = read.flatMap(({ blocks }) => blocks.flatMap((block) => (block.type === 'raw' ? block.raw : [])));
      const source = await openArchiveAt(await ArchiveCatalog.read(files), Number.POSITIVE_INFINITY);
      return { blocks, state: await restoredState(source) };
    },
  };
}

test('raw keys are in the archive after two seconds, and neither compactions of the log nor a split make it copy a range', async () => {
  const { cluster, lose, put } = await archived();
  for (let count = 0; count < 300; count += 1) {
    await put(`raw/${count.toString(36).padStart(2, '0')}`, 'new');
    if (count === 150) await cluster.orders.split(Buffer.from('rraw/20'));
    await cluster.sleep(30);
  }
  await cluster.sleep(2_000);
  const { blocks, state } = await lose();
  expect(state.size).toBe(301);
  expect(blocks.filter(({ replaced }) => replaced !== undefined)).toEqual([]);
  expect(blocks.flatMap(({ changes }) => changes)).toHaveLength(300);
});

test('the deletion of a key that only the full backup has is archived', async () => {
  const { client, cluster, lose } = await archived();
  await cluster.run(client.delete(Buffer.from('raw/zz')));
  await cluster.sleep(2_000);
  expect((await lose()).state.size).toBe(0);
});

test('a database that has never had a raw key writes only files of format 1', async () => {
  const { archive, client, cluster } = await archived({ hasOldKey: false });
  await cluster.run(client.delete(Buffer.from('raw/absent')));
  await cluster.sleep(2_000);
  const formats = [...archive.target.files.values()].map((bytes) => bytes['FLOTILLA ARCHIVE\n'.length + 1]);
  expect(new Set(formats)).toEqual(new Set([1]));
});

test('a flush has a write that was acknowledged before its replica has heard that the write is applied', async () => {
  const world = new SimulatedWorld(1);
  const operation = new Operation(world);
  const { production } = operation;
  let state: ReadonlyMap<string, string> | undefined;
  const play = async (): Promise<void> => {
    await production.start(operation.options);
    await operation.sleep(3_000);
    await production.database?.rawClient.put(Buffer.from('raw/01'), Buffer.from('last'));
    await production.writer?.complete('restorable', { patienceMs: 1_000 });
    await production.wipe();
    ({ state } = await operation.restored({ atMs: Number.POSITIVE_INFINITY }));
  };
  const playing = play();
  await world.runUntil(() => state !== undefined, 60_000);
  await playing;
  expect(state?.get('raw/01 in default')).toBe('last');
});
