// An order book as a replicated state machine. It matches limit orders by price, and then by time. There is one book for each market.
//
//   flotilla-node --data-dir ./data --machines ./order-book.mjs
//   flotilla machine call book tea place "{ id: 'a', side: 'sell', price: 12, amount: 5 }"
//   flotilla machine watch book tea depth "'sell'"
import { defineMachine } from 'flotilla';

export const book = defineMachine({
  name: 'book',

  // Each side is an array of price levels, the best last. `orders` holds the same objects as the levels do.
  initial: () => ({ buy: [], sell: [], orders: new Map() }),

  commands: {
    place(state, { id, side, price, amount }, { time }) {
      // What a command changes before it throws stays changed, so all checks come first.
      if (typeof id !== 'string') throw new TypeError('the id is a string');
      if (side !== 'buy' && side !== 'sell') throw new TypeError('the side is buy or sell');
      if (![price, amount].every((number) => Number.isSafeInteger(number) && number > 0)) {
        throw new RangeError('price and amount are whole numbers above 0');
      }
      if (state.orders.has(id)) throw new Error(`the order ${id} is in the book already`);

      const order = { id, side, price, amount };
      const opposite = state[side === 'buy' ? 'sell' : 'buy'];
      const trades = [];
      while (order.amount > 0 && opposite.length > 0 && !isBetter(side, opposite.at(-1).price, price)) {
        const [maker] = opposite.at(-1).orders;
        const traded = Math.min(order.amount, maker.amount);
        trades.push({ maker: maker.id, taker: id, price: maker.price, amount: traded, time });
        order.amount -= traded;
        maker.amount -= traded;
        if (maker.amount === 0) remove(state, maker);
      }
      if (order.amount > 0) add(state, order);
      return { trades, resting: order.amount };
    },

    // Returns the amount that was still in the book.
    cancel(state, id) {
      const order = state.orders.get(id);
      if (order !== undefined) remove(state, order);
      return order?.amount ?? 0;
    },
  },

  queries: {
    // The ten best levels of a side.
    depth: (state, side) =>
      state[side]
        .slice(-10)
        .reverse()
        .map(({ price, orders }) => ({ price, amount: orders.values().reduce((sum, { amount }) => sum + amount, 0) })),
  },
});

export default [book];

function isBetter(side, price, other) {
  return side === 'buy' ? price > other : price < other;
}

function add(state, order) {
  const levels = state[order.side];
  let at = levels.findLastIndex(({ price }) => !isBetter(order.side, price, order.price));
  if (levels[at]?.price !== order.price) levels.splice(++at, 0, { price: order.price, orders: new Set() });
  levels[at].orders.add(order);
  state.orders.set(order.id, order);
}

function remove(state, order) {
  const levels = state[order.side];
  const at = levels.findLastIndex(({ price }) => price === order.price);
  levels[at].orders.delete(order);
  if (levels[at].orders.size === 0) levels.splice(at, 1);
  state.orders.delete(order.id);
}
