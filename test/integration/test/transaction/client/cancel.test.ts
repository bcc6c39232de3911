import { firstAborted } from '@flotilla/runtime';
import { TestCluster } from '@flotilla/test-harness';
import { createTransactionClient } from '@flotilla/transaction';
import { expect, test, vi } from 'vitest';
import { lostAnswer } from '../faulty-channels.ts';

test('a signal ends the wait for a scheduler that does not answer', async () => {
  await using cluster = await TestCluster.start(1);
  const options = cluster.transactionClientOptions('client', { config: { leaderTimestamps: false } });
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

test("a collection's call that runs out of time names its whole limit, not the rest that its last request had", async () => {
  await using cluster = await TestCluster.start(1);
  const options = cluster.transactionClientOptions('client', {
    through: (inner) => ({
      attempt: (_storeId, _method, _request, signal) => firstAborted(signal).then(() => lostAnswer as never),
      stream: (...args) => inner.stream(...args),
      doubt: () => {},
      close: () => {},
    }),
  });
  vi.spyOn(options.schedulerClient, 'allocateTimestamps').mockImplementation(async (count) => {
    await options.runtime.timers.sleep(100);
    return cluster.scheduler.allocateTimestamps(count);
  });
  const call = createTransactionClient(options).collection('ships').getMany(['a'], { timeoutMs: 700 });
  await expect(cluster.run(call)).rejects.toMatchObject({
    code: 'unavailable',
    message: 'the call was not done within 700 ms: no answer came to its request "get"',
  });
});
