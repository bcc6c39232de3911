import {
  ArchiveCatalog,
  ArchiveFiles,
  type ArchiveLimits,
  type BackupFile,
  ClusterRecords,
  openArchiveAt,
  restoreBackup,
  verifyArchive,
} from '@flotilla/archive';
import { flotillapb } from '@flotilla/protocol';
import { TestCluster } from '@flotilla/test-harness';
import { expect, onTestFinished, test, vi } from 'vitest';
import { restoredState, restoreInto } from '../src/archive/restored-state.ts';
import { SimulatedArchive } from '../src/archive/simulated-archive.ts';

const key = 'account/1';
const dayMs = 86_400_000;

interface Setting {
  readonly keepMs?: number;
  readonly limits?: Partial<ArchiveLimits>;
  /** What the target holds at first. */
  readonly files?: ReadonlyMap<string, Uint8Array>;
  /** Is restored into the running store before the archive is started. */
  readonly source?: BackupFile;
  readonly seed?: number;
}

/** A store in virtual time, whose archive has been started. */
async function archived({ keepMs = 86_400_000, limits = {}, files = new Map(), source, seed = 1 }: Setting) {
  const cluster = await TestCluster.start(1, { seed });
  const archive = new SimulatedArchive(cluster, limits);
  const client = cluster.createTransactionClient('writer');
  onTestFinished(() => cluster.close());
  for (const [name, bytes] of files) archive.target.files.set(name, bytes);
  await cluster.sleep(500);
  if (source !== undefined) await restoreInto(cluster, source);
  const order = flotillapb.StartArchiveRequest.create({ url: archive.target.url, keepMs });
  const starting = archive.order('start', (supervisor) => supervisor.startArchive(order));
  await cluster.run(starting, 120_000);
  await cluster.sleep(2_000);
  const nowMs = (): number => Math.ceil(cluster.clock.clock.wallMs());
  const catalog = () =>
    ArchiveCatalog.read(new ArchiveFiles(archive.access, cluster.clock, new AbortController().signal));
  return {
    archive,
    cluster,
    catalog,
    /** Resolves two seconds later, with a time at which the key had the value. */
    async put(value: string): Promise<number> {
      await cluster.run(client.transaction(async (transaction) => transaction.put(key, Buffer.from(value))));
      const atMs = nowMs() + 100;
      await cluster.sleep(2_000);
      return atMs;
    },
    /** The writer ends as in a crash. */
    lose: () => cluster.run(archive.close()),
    valueAt: async (atMs: number) => (await restoredState(await openArchiveAt(await catalog(), atMs))).get(key),
  };
}

test('a write is in the archive after two seconds, and an idle database uploads nothing', async () => {
  const { archive, cluster, lose, put, valueAt } = await archived({});
  await put('one');
  const { calls, target } = archive;
  const names = [...target.files.keys()];
  await cluster.sleep(70_000);
  expect([...target.files.keys()]).toEqual(names);
  expect(archive.calls).toBe(calls);
  expect(archive.status?.lagMs).toBeLessThan(2_000);
  await put('two');
  await lose();
  expect(await valueAt(Number.POSITIVE_INFINITY)).toBe('two');
});

test('an outage shows as lag, and its times can be restored afterwards', async () => {
  const { archive, cluster, lose, put, valueAt } = await archived({ limits: { queueBytes: 1, fileBytes: 1 } });
  archive.state = 'down';
  const timesMs = [await put('one'), await put('two'), await put('three')];
  expect(archive.status?.lagMs).toBeGreaterThan(5_000);
  expect(archive.status?.problem).toMatch(/cannot reach/);
  archive.state = 'well';
  await cluster.sleep(15_000);
  expect(archive.status?.problem).toBe('');
  await lose();
  expect(await Promise.all(timesMs.map(valueAt))).toEqual(['one', 'two', 'three']);
});

test('old files go, and the times within keep stay', async () => {
  const { catalog, lose, put, valueAt } = await archived({ keepMs: 6_000, limits: { retentionEveryMs: 1_000 } });
  const timesMs: number[] = [];
  for (let count = 0; count < 12; count += 1) timesMs.push(await put(`value ${count}`));
  await lose();
  expect(await valueAt(timesMs[9] as number)).toBe('value 9');
  await expect(valueAt(timesMs[0] as number)).rejects.toMatchObject({ code: 'noSuchTime' });
  expect((await verifyArchive(await catalog())).problems).toEqual([]);
});

test('a start without keep removes no file that the stored keep needs', async () => {
  const { archive, cluster, lose, put, valueAt } = await archived({
    keepMs: 90 * dayMs,
    limits: { retentionEveryMs: 1_000 },
  });
  const order = flotillapb.StartArchiveRequest.create({ url: archive.target.url });
  const firstMs = await put('first');
  for (const week of [1, 2, 3, 4]) {
    for (const { runtime } of cluster.nodes) runtime.clock.jumpWall(7 * dayMs);
    await put(`week ${week}`);
  }
  await cluster.run(
    archive.order('stop', (supervisor) => supervisor.stopArchive()),
    120_000,
  );
  await cluster.run(
    archive.order('start', (supervisor) => supervisor.startArchive(order)),
    120_000,
  );
  await cluster.sleep(5_000);
  expect(archive.status?.keepMs).toBe(90 * dayMs);
  await lose();
  expect(await valueAt(firstMs)).toBe('first');
});

test.each(['damaged', 'missing'])('a %s file is named, and the times before it can be restored', async (harm) => {
  const { archive, catalog, lose, put, valueAt } = await archived({});
  const { files } = archive.target;
  await put('one');
  await put('two');
  const [name, bytes] = [...files].at(-1) as [string, Uint8Array];
  const lastMs = await put('three');
  await lose();
  if (harm === 'missing') files.delete(name);
  else files.set(name, bytes.with(20, ~(bytes[20] as number)));
  const { problems, spans } = await verifyArchive(await catalog());
  expect(problems).toEqual([expect.stringContaining(name)]);
  await expect(valueAt(lastMs)).rejects.toMatchObject({
    code: 'backupDamaged',
    message: expect.stringContaining(name),
  });
  expect(await valueAt(spans[0]?.toMs as number)).toBe('one');
});

test('another cluster is refused', async () => {
  const { archive } = await archived({});
  await expect(archived({ files: archive.target.files, seed: 2 })).rejects.toThrow(/never share an archive/);
});

test('a cluster that was restored while its nodes ran goes on with the archive', async () => {
  const former = await archived({});
  await former.put('one');
  await former.lose();
  const source = await openArchiveAt(await former.catalog(), Number.POSITIVE_INFINITY);
  const { lose, put, valueAt } = await archived({ files: former.archive.target.files, source, seed: 2 });
  await put('two');
  await lose();
  expect(await valueAt(Number.POSITIVE_INFINITY)).toBe('two');
});

test.each([
  ['a file of changes', (names: string[]) => names.slice(-2, -1)],
  ['the last file', (names: string[]) => names.slice(-1)],
  ['every file', (names: string[]) => names],
])('the writer notices that %s has gone, and makes the present restorable again', async (_, choose) => {
  const { archive, cluster, lose, put, valueAt } = await archived({ limits: { retentionEveryMs: 10_000 } });
  const { files } = archive.target;
  await put('one');
  await put('two');
  for (const name of choose([...files.keys()])) files.delete(name);
  await cluster.sleep(9_000);
  await lose();
  expect(await valueAt(Number.POSITIVE_INFINITY)).toBe('two');
});

test('a time that the clock has shown twice gives the later state, with a note, and the listing shows the step', async () => {
  const { catalog, cluster, lose, put } = await archived({});
  const twiceMs = await put('one');
  await put('two');
  for (const { runtime } of cluster.nodes) runtime.clock.jumpWall(-6_000);
  for (const value of ['three', 'three', 'three']) await put(value);
  await lose();
  const source = await openArchiveAt(await catalog(), twiceMs);
  expect(source.notes).toEqual([expect.stringMatching(/more than once/)]);
  expect((await restoredState(source)).get(key)).toBe('three');
  expect((await verifyArchive(await catalog())).spans.map(({ follows }) => follows)).toEqual([undefined, 'clockStep']);
});

test('the status tells the times that can be restored, also those of a former database', async () => {
  const former = await archived({});
  await former.put('one');
  await former.lose();
  const source = await openArchiveAt(await former.catalog(), Number.POSITIVE_INFINITY);
  const { archive, catalog, lose, put } = await archived({ files: former.archive.target.files, source, seed: 2 });
  await put('two');
  const told = archive.status?.restorable ?? [];
  await lose();
  const { spans } = await verifyArchive(await catalog());
  expect(told.map(({ fromMs }) => fromMs)).toEqual(spans.map(({ fromMs }) => fromMs));
  expect(told.map(({ toMs }, at) => Math.sign(toMs - (spans[at]?.toMs ?? 0)))).toEqual([0, 1]);
});

test('a restore that is run again writes only the pages that it had not reached', async () => {
  await using cluster = await TestCluster.start(1);
  const keys = Array.from({ length: 40 }, (_, number) => Buffer.from(`r${number}`));
  const source = (pageCount: number): BackupFile => ({
    header: flotillapb.BackupHeader.create({ id: Buffer.alloc(16, 1) }),
    bytes: 1,
    async *pages() {
      for (const one of keys.slice(0, pageCount))
        yield { page: flotillapb.CutPage.create({ cf: 'default', pairs: [{ key: one, value: one }] }), offset: 0 };
      if (pageCount < keys.length) throw new Error('cut off');
    },
    close: async () => {},
  });
  const records = new ClusterRecords(cluster.transactionClientOptions('restore'));
  const put = vi.spyOn(records, 'put');
  const destination = { records, scheduler: { inherit: async () => {} }, clock: cluster.clock.clock };
  const run = (file: BackupFile) => cluster.run(restoreBackup(file, destination, new AbortController()));
  await expect(run(source(30))).rejects.toThrow('cut off');
  await cluster.sleep(1_000);
  const before = put.mock.calls.splice(0).map(([, pairs]) => pairs[0]?.key);
  await run(source(40));
  const again = put.mock.calls.map(([, pairs]) => pairs[0]?.key);
  expect(new Set([...before, ...again])).toEqual(new Set(keys));
  expect(again.length).toBeLessThanOrEqual(24);
  await cluster.run(records.close());
});
