// What a refused increment or patch tells its caller, in this process and over the wire.
import { inspect } from 'node:util';
import { describe, expect, expectTypeOf, test } from 'vitest';
import { BoundsError, connect, open } from '../../src/index.ts';
import { closedAfterTest, startNode } from '../databases.ts';

const databases = { open: () => open(), connect: async () => connect((await startNode()).addresses.scheduler) };

async function refusalOf(call: Promise<unknown>): Promise<BoundsError<number | bigint>> {
  const error = await call.catch((thrown: unknown) => thrown);
  if (error instanceof BoundsError) return error;
  throw new Error('expected a BoundsError', { cause: error });
}

describe.each(['open', 'connect'] as const)('under %s', (name) => {
  test('the error names the entry that was refused', async () => {
    const db = closedAfterTest(await databases[name]());
    const stock = db.collection<number, [string, string]>('stock', { keys: 'tuple' });
    const [rope, oar]: [[string, string], [string, string]] = [
      ['acme', 'rope'],
      ['acme', 'oar'],
    ];
    await stock.put(rope, 5);
    const calls = [
      () => stock.increment(oar, -1, { min: 0 }),
      () => stock.patch(oar, { increment: -1, min: 0, initial: 0 }),
      () => db.transaction((tx) => tx.in(stock).increment(oar, -1, { min: 0 })),
      () =>
        db.transaction(async (tx) => {
          for (const key of [rope, oar]) tx.in(stock).patch(key, { increment: -1, min: 0, initial: 0 });
        }),
    ];
    for (const call of calls)
      expect(await refusalOf(call())).toMatchObject({ collection: 'stock', key: oar, value: 0 });
  });

  test('bigints are exact, and a logged error does not show the stored one', async () => {
    const db = closedAfterTest(await databases[name]());
    const units = db.collection<bigint>('units', { values: 'structured' });
    const [stored, max] = [2n ** 60n + 1n, 2n ** 60n + 2n];
    const sum = await units.increment('a', stored);
    expectTypeOf(sum).toEqualTypeOf<bigint>();
    expect(sum).toBe(stored);
    const calls = [
      () => units.increment('a', 2n, { max }),
      () => units.patch('a', { increment: 2n, max }),
      () => db.transaction((tx) => tx.in(units).increment('a', 2n, { max })),
      () => db.transaction(async (tx) => tx.in(units).patch('a', { increment: 2n, max })),
    ];
    for (const call of calls) {
      const error = await refusalOf(call());
      expect(error).toMatchObject({ key: 'a', value: stored, message: expect.stringContaining(`the max of ${max}`) });
      expect(inspect(error)).not.toContain(String(stored));
    }
    expect(await db.transaction((tx) => tx.in(units).increment('a', 1n, { max }))).toBe(max);
    // @ts-expect-error: a bigint takes no number
    await expect(units.increment('a', 1)).rejects.toThrow('not a number');
    await expect(db.collection('json').increment('a', 1n)).rejects.toThrow(
      "by: a bigint needs a collection with values: 'structured'",
    );
  });
});
