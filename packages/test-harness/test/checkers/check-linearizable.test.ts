import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  checkLinearizable,
  describeVerdict,
  HistoryRecorder,
  type Json,
  type Model,
  type Operation,
} from '../../src/index.ts';
import { add, failed, get, ok, put, unknown } from './call.ts';
import { hasOrder, registerModel } from './every-order.ts';
import { distinctExecutions, executions, mutate } from './register-execution.ts';

const register: Model<Json> = {
  init: () => null,
  step(state, call) {
    const next = registerModel(call as Operation, state);
    return [next !== undefined, next ?? null];
  },
  partition: ({ key }) => key,
};

const sum: Model<{ total: number }, number, number> = {
  init: () => ({ total: 0 }),
  step: ({ total }, { input, op }, output) =>
    op === 'add' ? [true, { total: total + input }] : [output === undefined || output === total, { total }],
};

it('agrees with the search of all orders, on what is right and on what is not', async () => {
  let convicted = 0;
  await fc.assert(
    fc.property(executions(7), fc.nat(), fc.nat(2), fc.constantFrom('a', 'b', null), (operations, at, how, other) => {
      const changed = mutate(operations, at, how, other);
      const isRight = hasOrder(changed, registerModel, null);
      if (!isRight) convicted += 1;
      expect(checkLinearizable(changed, register).outcome).toBe(isRight ? 'valid' : 'violated');
    }),
    { numRuns: 3_000, seed: 1 },
  );
  expect(convicted).toBeGreaterThan(200);
});

it('accepts long executions with unknown outcomes over several keys', async () => {
  await fc.assert(
    fc.property(distinctExecutions(300, ['x', 'y'], 12), (operations) => {
      expect(describeVerdict(checkLinearizable(operations, register))).toBe('linearizable: valid');
    }),
    { numRuns: 20, seed: 1 },
  );
});

it('finds the two of forty unknown calls that have taken effect, without trying all subsets', () => {
  const lost = Array.from({ length: 40 }, (_, at) => unknown(at, add(2 ** at)));
  const history = [...lost, ok(50, 51, get(2 ** 39)), ok(52, 53, get(2 ** 39 + 2 ** 17))];
  expect(checkLinearizable(history, sum, { maxSteps: 50_000 }).outcome).toBe('valid');
  expect(checkLinearizable([...history, ok(54, 55, get(-1))], sum, { maxSteps: 50_000 })).toMatchObject({
    outcome: 'undecided',
    reason: 'not decided within 50000 steps',
  });
});

it('convicts beside many unknown calls that are alike', () => {
  const lost = Array.from({ length: 60 }, (_, at) => unknown(at, add(1)));
  expect(checkLinearizable([...lost, ok(70, 71, get(60))], sum).outcome).toBe('valid');
  expect(checkLinearizable([...lost, ok(70, 71, get(61))], sum).outcome).toBe('violated');
});

it('takes a few steps for each operation of a long history', () => {
  const history = Array.from({ length: 5_000 }, (_, at) => ok(2 * at, 2 * at + 9, add(1)));
  expect(checkLinearizable(history, sum, { maxSteps: 5_000 * 20 }).outcome).toBe('valid');
});

it('names the call that no order explains', () => {
  const history = [ok(0, 1, put('a')), failed(2, 3, put('b')), ok(4, 5, get('b'))];
  expect(describeVerdict(checkLinearizable(history, register)).split('\n')).toEqual([
    `linearizable: violated: partition "x": no order explains the get that returned at 5; one state before it is 'a'`,
    '  process 0: put "x" "a" → ok [0, 1]',
    '  process 4: get "x" → ok "b" [4, 5]',
  ]);
});

it('judges recorded calls, of which one that throws is unknown', async () => {
  const history = new HistoryRecorder({ monotonicMs: () => 0, wallMs: () => 0 });
  const adding = [
    history.record('add', '', 1, async () => {}),
    history.record('add', '', 2, () => Promise.reject('lost')),
  ];
  expect(await Promise.allSettled(adding)).toMatchObject([{ status: 'fulfilled' }, { reason: 'lost' }]);
  expect(await history.record('get', '', null, async () => 3)).toBe(3);
  expect(checkLinearizable(history, sum).outcome).toBe('valid');
  await history.record('get', '', null, async () => 1n);
  expect(describeVerdict(checkLinearizable(history, sum))).toContain('get → ok "1n"');
});

it('refuses a model that changes its state, or returns no pair', () => {
  const history = [ok(0, 1, add(1))];
  const changing: Model<Json[]> = { init: () => [], step: (list, { input }) => [list.push(input) > 0, list] };
  expect(() => checkLinearizable(history, changing)).toThrow('step has changed the state');
  expect(() => checkLinearizable(history, { ...sum, step: () => true as never })).toThrow('[isPossible, nextState]');
  expect(() => checkLinearizable(history, {} as never)).toThrow('needs the functions init and step');
});
