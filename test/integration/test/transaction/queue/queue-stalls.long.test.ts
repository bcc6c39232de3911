import { kvrpcpb } from '@flotilla/protocol';
import { TestCluster } from '@flotilla/test-harness';
import type { RunningJob } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { intercepting } from '../faulty-channels.ts';
import { empty, never, pass, processOf } from './queue-processes.ts';

/** A process whose requests to the stores take `link.delayMs` longer. */
function behindLink(cluster: TestCluster, name: string, link: { readonly delayMs: number }) {
  const through = intercepting('', async (send) => {
    if (link.delayMs > 0) await cluster.clock.timers.sleep(link.delayMs);
    return send();
  });
  return processOf(cluster, name, { through });
}

test.each([
  [1_000, 300, 0],
  [100, 600, 0],
  [1_000, 300, 5_000],
])(
  'workers with a lease of %i ms and requests of %i ms run each job of %i ms once',
  async (leaseMs, delayMs, jobMs) => {
    await using cluster = await TestCluster.start(1);
    const { queue } = processOf(cluster, 'producer');
    for (const value of 'abcde') await cluster.run(queue.add(value.repeat(1_000)));
    const runs: string[] = [];
    const handler = async ({ signal, value }: RunningJob<string>): Promise<void> => {
      await cluster.clock.timers.sleep(jobMs, signal);
      runs.push(value[0]!);
    };
    for (const name of ['first', 'second'])
      behindLink(cluster, name, { delayMs }).queue.work(handler, { leaseMs, onError() {} });
    await pass(cluster, 60_000);
    expect(runs.sort().join('')).toBe('abcde');
    expect(await cluster.run(queue.counts())).toEqual(empty);
  },
);

test('a lease is short again when the rounds are quick again', async () => {
  await using cluster = await TestCluster.start(1);
  const link = { delayMs: 600 };
  const [slow, heir] = [behindLink(cluster, 'slow', link), processOf(cluster, 'heir')];
  await cluster.run(heir.queue.add('ada'));
  const begun: string[] = [];
  slow.queue.work(() => begun.push('slow') && never(), { leaseMs: 500, onError() {} });
  await pass(cluster, 30_000);
  heir.queue.work(() => void begun.push('heir'));
  link.delayMs = 0;
  await pass(cluster, 30_000);
  expect(begun).toEqual(['slow']);
  slow.runtime.halt();
  await pass(cluster, 1_600);
  expect(begun).toEqual(['slow', 'heir']);
});

test('schedules add their jobs, and a worker runs them, over a slow link', async () => {
  await using cluster = await TestCluster.start(1);
  const { queue } = processOf(cluster, 'producer');
  for (const name of 'abcdef') await cluster.run(queue.schedule(name, { cron: '* * * * *' }, name));
  const runs = new Set<string>();
  for (const name of ['first', 'second'])
    behindLink(cluster, name, { delayMs: 700 }).queue.work(({ value }) => void runs.add(value), {
      concurrency: 6,
      leaseMs: 1_000,
      onError() {},
    });
  await pass(cluster, 150_000);
  expect(runs.size).toBe(6);
});

test('an idle worker tells of an outage, which only its watch has met', async () => {
  await using cluster = await TestCluster.start(1);
  const errors: unknown[] = [];
  const { queue } = processOf(cluster, 'worker');
  queue.work(() => {}, { onError: (error) => errors.push(error) });
  await pass(cluster, 5_000);
  expect(errors).toEqual([]);
  cluster.crash(cluster.nodes[0]!);
  await pass(cluster, 11_000);
  expect(errors[0]).toMatchObject({ code: 'unavailable' });
});

test.each([
  ['due/', 'take jobs or to record their ends'],
  ['due-', 'add the jobs of schedules'],
])('a worker that loses each conflict on %s tells so', async (part, what) => {
  await using cluster = await TestCluster.start(1);
  const producer = processOf(cluster, 'producer');
  await cluster.run<unknown>(
    part === 'due/' ? producer.queue.add('ada') : producer.queue.schedule('tick', { cron: '* * * * *' }, 'ada'),
  );
  const through = intercepting('KvPrewrite', async (send, _count, request) => {
    const { mutations, startVersion } = request as { mutations: { key: Uint8Array }[]; startVersion: bigint };
    const key = mutations.find((mutation) => Buffer.from(mutation.key).includes(part))?.key;
    if (key === undefined) return send();
    await cluster.clock.timers.sleep(50);
    const conflict = { key, primary: key, startTs: startVersion, conflictTs: startVersion + 1n };
    return {
      type: 'answered',
      response: kvrpcpb.PrewriteResponse.create({ errors: [kvrpcpb.KeyError.create({ conflict })] }),
    };
  });
  const errors: string[] = [];
  processOf(cluster, 'worker', { through }).queue.work(() => {}, {
    onError: (error) => errors.push((error as Error).message),
  });
  await pass(cluster, part === 'due/' ? 13_000 : 75_000);
  expect(errors[0]).toContain(`for 12 s the worker has tried in vain to ${what}: `);
});
