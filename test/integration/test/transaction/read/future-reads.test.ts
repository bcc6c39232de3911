import { TestCluster } from '@flotilla/test-harness';
import { maxTimestamp } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { intercepting } from '../faulty-channels.ts';
import { clientOf } from '../text-client.ts';

test('a read of the future while the scheduler is away hides no commit, and later commits take one phase again', async () => {
  await using cluster = await TestCluster.start(3);
  const foreign = clientOf(cluster, 'foreign', {
    through: (inner) => ({
      ...intercepting('', (send) => send())(inner),
      async attempt(storeId, method, request, ...rest) {
        // A store that can ask the scheduler refuses the read.
        for (const { schedulerLink } of cluster.nodes) schedulerLink?.hang(false);
        const outcome = await inner.attempt(storeId, method, { ...request, version: maxTimestamp / 4n }, ...rest);
        for (const { schedulerLink } of cluster.nodes) schedulerLink?.replace();
        return outcome;
      },
    }),
  });
  let secondPhases = 0;
  const through = intercepting('KvCommit', (send, count) => {
    secondPhases = count;
    return send();
  });
  const db = clientOf(cluster, 'client', { through });
  await cluster.run(db.transaction((tx) => tx.get('key')));
  await cluster.run(foreign.transaction((tx) => tx.get('other')));
  for (const value of ['1', '2', '3']) {
    await cluster.run(db.transaction(async (tx) => tx.put('key', value), { attempts: 1 }));
    expect(await cluster.run(db.transaction((tx) => tx.get('key')))).toBe(value);
  }
  expect(secondPhases).toBe(1);
});
