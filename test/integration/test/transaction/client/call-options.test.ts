import { TestCluster } from '@flotilla/test-harness';
import { expect, test } from 'vitest';

test.for(['transaction', 'begin', 'snapshot'] as const)(
  '%s takes null for no options, and names a wrong signal',
  async (name) => {
    await using cluster = await TestCluster.start(1);
    const client = cluster.createTransactionClient('user');
    const outcomeWith = (options: unknown) => {
      const call =
        name === 'transaction' ? client.transaction(async () => {}, options as never) : client[name](options as never);
      return cluster.run(
        call.then(
          () => 'done',
          ({ code, message }) => `${code}: ${message}`,
        ),
      );
    };
    expect(await outcomeWith(null)).toBe('done');
    for (const signal of [1, null, new AbortController()])
      expect(await outcomeWith({ signal })).toBe('invalidArgument: signal: must be an AbortSignal');
  },
);

test.for(['get', 'put', 'scan'] as const)(
  'a raw %s takes null for no options, and names a wrong signal',
  async (name) => {
    await using cluster = await TestCluster.start(1);
    const client = cluster.createClient('user').raw;
    const key = Buffer.from('key');
    const calls = {
      get: (options: never) => client.get(key, options),
      put: (options: never) => client.put(key, key, options),
      scan: (options: never) => client.scan({}, options)[Symbol.asyncIterator]().next(),
    };
    await cluster.run<unknown>(calls[name](null as never));
    for (const signal of [1, null, new AbortController()]) {
      await expect(cluster.run<unknown>(calls[name]({ signal } as never))).rejects.toMatchObject({
        code: 'invalidArgument',
        message: 'signal: must be an AbortSignal',
      });
    }
  },
);

test("a transaction takes a signal that is not Node's own", async () => {
  await using cluster = await TestCluster.start(1);
  const client = cluster.createTransactionClient('user');
  const signal = { aborted: false, addEventListener: () => {}, removeEventListener: () => {} } as never;
  expect(await cluster.run(client.transaction((tx) => tx.get('key'), { signal }))).toBeUndefined();
});
