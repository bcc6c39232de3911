import assert from 'node:assert/strict';
import { FlotillaError, open } from 'flotilla';
import { simulate } from 'flotilla/test';
import { expect, test } from 'vitest';
import { book, type Order, type Side } from '../../examples/order-book.mjs';

test('orders match by price, and then by time', async () => {
  await using db = await open(':memory:', { machines: [book], timeoutMs: 60_000 });
  const tea = db.machine(book, 'tea');
  for (const [id, price] of Object.entries({ a: 12, b: 11, c: 12, d: 13 })) {
    await tea.call('place', { id, side: 'sell', price, amount: 5 });
  }
  await expect(tea.call('place', { id: 'a', side: 'buy', price: 13, amount: 1 })).rejects.toThrow(
    'in the book already',
  );
  const { resting, trades } = await tea.call('place', { id: 'e', side: 'buy', price: 12, amount: 17 });
  expect(trades.map(({ maker, price }) => `${maker} ${price}`)).toEqual(['b 11', 'a 12', 'c 12']);
  expect([resting, await tea.query('depth', 'buy')]).toEqual([2, [{ price: 12, amount: 2 }]]);
  expect([await tea.call('cancel', 'd'), await tea.query('depth', 'sell')]).toEqual([5, []]);
});

test('no amount is lost or traded twice, and a watch ends at the right depth, whatever fails', async () => {
  const faults = ['crash', 'partition', 'pause', 'loss', 'powerCut', 'restart', 'disk'] as const;
  await simulate({ seeds: 3, faults, machines: [book] }, async (sim) => {
    const open = { buy: 0, sell: 0 };
    let watched: unknown;
    const screen = (await sim.connect('screen')).machine(book, 'tea');
    const watch = screen.watch('depth', 'buy');
    const watching = (async () => {
      for await (const depth of watch) watched = depth;
    })();

    const trade = async (name: string): Promise<void> => {
      // A call that outlasts the faults always learns its outcome.
      const tea = (await sim.connect(name, { timeoutMs: 400_000 })).machine(book, 'tea');
      for (let number = 0; number < 30; number += 1) {
        const side: Side = Math.random() < 0.5 ? 'buy' : 'sell';
        const order: Order = { id: `${name}/${number}`, side, price: upTo(9), amount: upTo(20) };
        const receipt = await tea.call('place', order).catch((error: unknown) => {
          if (!(error instanceof FlotillaError && error.isRetryable)) throw error;
        });
        if (receipt === undefined) continue;
        open[side] += receipt.resting;
        open[side === 'buy' ? 'sell' : 'buy'] -= order.amount - receipt.resting;
        await new Promise((resolve) => setTimeout(resolve, upTo(400)));
      }
    };
    await Promise.all(['ada', 'bob', 'eve'].map(trade));
    await sim.heal();
    await new Promise((resolve) => setTimeout(resolve, 15_000));

    for (const side of ['buy', 'sell'] as const) {
      const levels = await screen.query('depth', side);
      assert.equal(
        levels.reduce((sum, { amount }) => sum + amount, 0),
        open[side],
      );
    }
    assert.deepEqual(watched, await screen.query('depth', 'buy'));
    await watch.return();
    await watching;
  });
});

function upTo(most: number): number {
  return 1 + Math.floor(Math.random() * most);
}
