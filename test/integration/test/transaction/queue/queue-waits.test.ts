import { TestCluster } from '@flotilla/test-harness';
import { expect, test } from 'vitest';
import { processOf } from './queue-processes.ts';

test('a caller waits for the end of a job and for an empty queue, and runs a delayed job now', async () => {
  await using cluster = await TestCluster.start(1);
  const { queue } = processOf(cluster, 'a');
  const late = await cluster.run(queue.add('late', { delayMs: 86_400_000 }));
  const ids = await cluster.run(queue.addMany([{ value: 'good', id: 'good' }, { value: 'bad' }]));
  const impatient = cluster.run(queue.ended('good', { timeoutMs: 100 }));
  await expect(impatient).rejects.toMatchObject({
    code: 'unavailable',
    message: expect.stringContaining('still waiting'),
  });
  const ran: string[] = [];
  const handle = async ({ value }: { readonly value: string }) => {
    await cluster.clock.timers.sleep(100);
    ran.push(value);
    if (value === 'bad') throw new Error('bad');
  };
  const worker = queue.work(handle, { attempts: 2, backoffMs: 100, onError: () => {} });
  const ended = await cluster.run(Promise.all(ids.map((id) => queue.ended(id))));
  expect(ended).toMatchObject([{ state: 'done' }, { state: 'failed', attempts: 2 }]);
  await cluster.run(queue.drained({ ignoreDelayed: true }));
  await expect(cluster.run(queue.drained({ timeoutMs: 100 }))).rejects.toThrow('0 waiting, 1 delayed and 0 active');
  await expect(cluster.run(queue.drained({ signal: AbortSignal.abort() }))).rejects.toMatchObject({
    code: 'cancelled',
  });
  await cluster.run(queue.add('now', { id: late, ifExists: 'replace' }));
  await cluster.run(queue.drained());
  expect(ran.sort()).toEqual(['bad', 'bad', 'good', 'now']);
  await cluster.run(worker.close());
});
