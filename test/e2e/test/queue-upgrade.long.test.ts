import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { TestCluster } from '@flotilla/test-harness';
import * as present from '@flotilla/transaction';
import { expect, type TestContext, test } from 'vitest';
import { buildRelease } from '../../compat/src/index.ts';

const empty = { waiting: 0, delayed: 0, active: 0, failed: 0 };
const never = () => new Promise<never>(() => {});

/** Clients of release 0.4 and of this checkout, for one queue of one cluster. */
async function mixedClients(context: TestContext) {
  const release = (await buildRelease('0.4')) ?? context.skip('the history of this checkout does not have release 0.4');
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

test("a worker of 0.4 leaves a living worker's paged jobs alone, and runs each once after that worker's death", async (context) => {
  const { cluster, newer, older, pass } = await mixedClients(context);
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
});

test('a job that is replaced while a worker of 0.4 runs it runs again, and that worker dies without loss', async (context) => {
  const { cluster, newer, older, pass } = await mixedClients(context);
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
});
