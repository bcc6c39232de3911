import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { TestCluster } from '@flotilla/test-harness';
import * as present from '@flotilla/transaction';
import { expect, type TestContext, test } from 'vitest';
import { buildRelease, type ReleaseNumber, testedReleasesSince } from '../../compat/src/index.ts';

const empty = { waiting: 0, delayed: 0, active: 0, failed: 0 };
const never = () => new Promise<never>(() => {});

/** Clients of a release and of this checkout, for one queue of one cluster. */
async function mixedClients(number: ReleaseNumber, context: TestContext) {
  const release =
    (await buildRelease(number)) ?? context.skip(`the history of this checkout does not have release ${number}`);
  const released: typeof present = await import(
    pathToFileURL(join(release.root, 'packages/transaction/dist/index.js')).href
  );
  const cluster = await TestCluster.start(1);
  context.onTestFinished(() => cluster[Symbol.asyncDispose]());
  const processOf = (library: typeof present, name: string) => {
    const runtime = cluster.world.createRuntime(name);
    const client = library.createTransactionClient(cluster.transactionClientOptions(name, { runtime }));
    return { runtime, queue: client.queue<string>('mails') };
  };
  const pass = (ms: number) => cluster.run(cluster.clock.timers.sleep(ms), ms + 1);
  return { cluster, pass, older: processOf(released, 'older'), newer: processOf(present, 'newer') };
}

test.for(testedReleasesSince('0.4'))(
  "a worker of %s leaves a living worker's paged jobs alone, and runs each once after that worker's death",
  async (number, context) => {
    const { cluster, newer, older, pass } = await mixedClients(number, context);
    const values = Array.from({ length: 90 }, (_, at) => String(at));
    const ids = await cluster.run(older.queue.addMany(values.map((value) => ({ value }))));
    newer.queue.work(never, { concurrency: 90, leaseMs: 300 });
    await pass(100);
    const ran: string[] = [];
    older.queue.work(({ value }) => ran.push(value), { concurrency: 8 });
    await pass(4_000);
    expect([ran, await cluster.run(older.queue.counts())]).toEqual([[], { ...empty, active: 90 }]);
    await cluster.run(newer.queue.add('new', { id: ids[3], ifExists: 'replace' }));
    await cluster.run(newer.queue.schedule('nightly', { cron: '0 3 1 1 *' }, 'scheduled'));
    newer.runtime.halt();
    await pass(5_000);
    expect(ran.sort()).toEqual(values.map((value) => (value === '3' ? 'new' : value)).sort());
    expect(await cluster.run(older.queue.counts())).toEqual(empty);
  },
);

test.for(testedReleasesSince('0.4'))(
  'a job that is replaced while a worker of %s runs it runs again, and that worker dies without loss',
  async (number, context) => {
    const { cluster, newer, older, pass } = await mixedClients(number, context);
    const ran: string[] = [];
    const handler = ({ value }: present.Job<string>) =>
      ran.push(value) && (value === 'hangs' ? never() : cluster.clock.timers.sleep(100));
    older.queue.work(handler, { concurrency: 2, leaseMs: 500, onError() {} });
    await cluster.run(newer.queue.addMany([{ value: 'first', id: 'row' }, { value: 'hangs' }]));
    await pass(50);
    expect(await cluster.run(newer.queue.get('row'))).toMatchObject({ state: 'active' });
    await cluster.run(newer.queue.add('second', { id: 'row', ifExists: 'replace' }));
    await pass(1_000);
    older.runtime.halt();
    newer.queue.work(({ attempt, value }) => ran.push(`${value} ${attempt}`));
    await pass(1_500);
    expect(ran).toEqual(['first', 'hangs', 'second', 'hangs 2']);
    expect(await cluster.run(newer.queue.counts())).toEqual(empty);
  },
);

test.for(testedReleasesSince('0.5'))(
  'workers of %s and of this version add one job for each occurrence',
  async (number, context) => {
    const { cluster, newer, older, pass } = await mixedClients(number, context);
    const ran: { readonly by: string; readonly second: number }[] = [];
    const work = (by: string, { queue, runtime }: typeof newer) =>
      queue.work(() => ran.push({ by, second: Math.floor(runtime.clock.wallMs() / 1_000) }));
    for (const { queue } of [newer, older])
      await cluster.run(queue.schedule('often', { cron: '*/2 * * * * *' }, 'tick'));
    // Each version goes on from the record that the other has written, and then both race.
    for (const workers of [{ newer }, { older }, { newer }, { older, newer }]) {
      const started = Object.entries(workers).map(([by, process]) => work(by, process));
      await pass(10_000);
      await cluster.run(Promise.all(started.map((worker) => worker.close())));
    }
    expect(ran.length).toBeGreaterThanOrEqual(19);
    expect(ran.map(({ second }) => second - ran[0]!.second)).toEqual(ran.map((_, at) => 2 * at));
    expect(await cluster.run(older.queue.schedules())).toEqual(await cluster.run(newer.queue.schedules()));
  },
);

test.for(testedReleasesSince('0.5'))('a worker of %s runs no job that was removed', async (number, context) => {
  const { cluster, newer, older, pass } = await mixedClients(number, context);
  const ran: string[] = [];
  const handler = async ({ value }: present.Job<string>) => {
    ran.push(value);
    await (value === 'hangs' ? never() : cluster.clock.timers.sleep(200));
    if (value === 'throws') throw new Error('no luck');
  };
  older.queue.work(handler, { concurrency: 3, leaseMs: 500, backoffMs: 10, onError() {} });
  await cluster.run(newer.queue.addMany(['resolves', 'throws', 'hangs'].map((id) => ({ id, value: id }))));
  await pass(50);
  for (const id of ['resolves', 'throws']) {
    await cluster.run(newer.queue.add('replacement', { id, ifExists: 'replace' }));
    expect(await cluster.run(newer.queue.remove(id))).toBe(true);
    expect(await cluster.run(older.queue.get(id))).toMatchObject({ state: 'active', value: undefined });
  }
  await pass(1_000);
  older.runtime.halt();
  await pass(1_000);
  expect(await cluster.run(newer.queue.remove('hangs'))).toBe(true);
  newer.queue.work(handler);
  await pass(1_000);
  expect(ran.sort()).toEqual(['hangs', 'resolves', 'throws']);
  // A worker of 0.5 wants to try the job again, and finds no value.
  const isLeft = number === '0.5';
  expect(await cluster.run(newer.queue.counts())).toEqual({ ...empty, failed: Number(isLeft) });
  expect(await cluster.run(newer.queue.remove('throws'))).toBe(isLeft);
});
