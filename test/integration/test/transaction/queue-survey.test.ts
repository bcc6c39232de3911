import { TestCluster } from '@flotilla/test-harness';
import { surveyQueues } from '@flotilla/transaction';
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
