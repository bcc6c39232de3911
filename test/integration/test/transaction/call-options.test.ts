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
