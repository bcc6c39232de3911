import { TestCluster } from '@flotilla/test-harness';
import { createTransactionClient } from '@flotilla/transaction';
import { expect, test, vi } from 'vitest';

test('a signal ends the wait for a scheduler that does not answer', async () => {
  await using cluster = await TestCluster.start(1);
  const options = cluster.transactionClientOptions('client');
  const db = createTransactionClient(options);
  const giveUp = new AbortController();
  const { signal } = giveUp;
  const [writer, locker] = await cluster.run(Promise.all([db.begin({ signal }), db.begin({ signal })]));
  writer.put('a', '1');
  vi.spyOn(options.schedulerClient, 'allocateTimestamps').mockReturnValue(new Promise(() => {}));
  const calls = [
    db.transaction(async () => {}, { signal }),
    db.begin({ signal }),
    db.snapshot({ signal }),
    db.collect(0, signal),
    writer.commit(),
    locker.getForUpdate('b'),
  ].map((call) => call.catch(({ code }) => code));
  await cluster.sleep(100);
  giveUp.abort();
  expect(await cluster.run(Promise.all(calls))).toEqual(calls.map(() => 'cancelled'));
});
