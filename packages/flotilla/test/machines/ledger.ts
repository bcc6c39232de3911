import { defineMachine } from '../../src/index.ts';

/** A machine whose state shows a command that is lost or counted twice. */
export const ledger = defineMachine({
  name: 'ledger',
  initial: () => ({ total: 0, notes: new Map<string, unknown>() }),
  commands: {
    add: (state, amount: number) => (state.total += amount),
    note(state, [key, value]: [string, unknown]) {
      state.notes.set(key, value);
    },
    draw(state, _input: undefined, { id, random, time }) {
      const drawn = { id, time, numbers: [random(), random()] };
      state.notes.set('drawn', drawn);
      return drawn;
    },
    addAndThrow(state, amount: number): void {
      state.total += amount;
      throw Object.assign(new RangeError('too much'), { code: 'overdrawn' });
    },
  },
  queries: {
    total: (state) => state.total,
    note: (state, key: string) => state.notes.get(key),
    inverse(state) {
      if (state.total === 0) throw new Error('the total is zero');
      return 1 / state.total;
    },
  },
});

/** Version 2 counts in cents, so a command of version 1 would give another state. */
export const ledgerInCents = defineMachine({
  name: 'ledger',
  version: 2,
  initial: () => ({ cents: 0 }),
  upgrade: (state: { total: number }) => ({ cents: state.total * 100 }),
  commands: { add: (state, cents: number) => (state.cents += cents) },
  queries: { total: (state) => `${state.cents} cents` },
});
