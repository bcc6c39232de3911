import { TestCluster } from '@flotilla/test-harness';
import { PermanentError, surveyQueues } from '@flotilla/transaction';
import { expect, test } from 'vitest';

test('a record of counts that holds no number is an error of its own queue, and reaches no metric', async () => {
  await using cluster = await TestCluster.start(1);
  const client = cluster.createTransactionClient('client');
  await cluster.run(client.queue('mails').add('hello'));
  await cluster.run(client.collection('queue:forged').put('count/sum', { failed: 'x' }));
  expect(await cluster.run(surveyQueues(client))).toMatchObject([
    { name: 'forged', error: expect.stringContaining('no number for failed') },
    { name: 'mails', waiting: 1 },
  ]);
});

test('queues that are read by pages have the stats that each tells by itself', async () => {
  await using cluster = await TestCluster.start(1);
  const client = cluster.createTransactionClient('client');
  const random = cluster.clock.random.fork('queues');
  const names = Array.from({ length: 60 }, (_, at) => `tenant-${at}`).sort();
  const fill = async (name: string, at: number): Promise<void> => {
    const queue = client.queue(name);
    // Jobs with ids have two records each, so that one queue is longer than a page.
    const named = Array.from({ length: at === 30 ? 300 : random.integer(0, 4) }, (_, id) => ({
      value: id,
      id: `j${id}`,
    }));
    const delayed = Array.from({ length: random.integer(0, 3) }, () => ({
      value: 0,
      delayMs: random.integer(1, 90_000),
    }));
    await queue.addMany([...named, ...delayed]);
    await queue.addMany(Array.from({ length: random.integer(1, 20) }, (_, value) => ({ value })));
  };
  await cluster.run(Promise.all(names.map(fill)));
  const release = new AbortController();
  const hold = () => new Promise((resolve) => release.signal.addEventListener('abort', resolve));
  const fail = () => Promise.reject(new PermanentError('no'));
  const workers = [
    client.queue(names[40] as string).work(hold),
    client.queue(names[41] as string).work(fail, { onError: () => {} }),
  ];
  await cluster.run(client.collection('queue:tenant-9x').put('count/sum', { failed: 'x' }));
  await cluster.sleep(2_000);
  const surveyed = await cluster.run(surveyQueues(client));
  const singly = await cluster.run(
    surveyQueues({ ...client, queues: () => client.queues(), closeQueues: () => undefined }),
  );
  const roughly = (queue: object) => ({
    ...queue,
    oldestWaitingMs: 'oldestWaitingMs' in queue && (queue.oldestWaitingMs as number) >= 1_000,
  });
  expect(surveyed.map(({ name }) => name)).toEqual([...names, 'tenant-9x']);
  expect(surveyed.map(roughly)).toEqual(singly.map(roughly));
  expect(surveyed[40]).not.toMatchObject({ active: 0 });
  expect(surveyed[41]).not.toMatchObject({ failed: 0 });
  release.abort();
  await cluster.run(Promise.all(workers.map((worker) => worker.close())));
});
