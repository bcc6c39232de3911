import { SimulatedWorld, TimeSlice } from '@flotilla/runtime';
import { type Condition, matcherOf, type PathCondition, storedValue, valueMatcherOf } from '@flotilla/txn-format';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { elementCellReaderOf, elementCellTestOf, readingOf } from '../src/columns/element-cells.ts';
import { heldValueOf } from '../src/columns/held-value.ts';
import { PacedCondition } from '../src/pushdown/paced-condition.ts';
import { keyOf } from './cached-store.ts';

const path = fc.constantFrom('', '', 'a', 'a', 'b', 'a.b', '0');
const field = fc.constantFrom(1, 2, 'x');
const { condition, inner, value } = fc.letrec<{ condition: Condition; inner: PathCondition; value: unknown }>(
  (tie) => ({
    inner: fc.record({ op: fc.constantFrom('has', 'record'), path, of: tie('condition') }),
    condition: fc.oneof(
      { maxDepth: 3 },
      fc.record({ op: fc.constant('oneOf'), path, fields: fc.array(fc.option(field), { minLength: 1, maxLength: 2 }) }),
      fc.record({ op: fc.constant('gte'), path, field }),
      tie('inner'),
      fc.record({ op: fc.constant('not'), of: tie('condition') }),
      fc.record({ op: fc.constantFrom('all', 'any'), of: fc.array(tie('condition'), { maxLength: 3 }) }),
    ),
    value: fc.oneof(
      { maxDepth: 3 },
      fc.option(field),
      fc.array(tie('value'), { maxLength: 3 }),
      fc.record({ a: tie('value'), b: tie('value') }, { requiredKeys: [] }),
    ),
  }),
);

test('the cell of a has or a record passes exactly if its value does', async () => {
  const property = fc.property(inner, fc.array(value, { minLength: 10, maxLength: 10 }), (where, values) => {
    const [cellOf, passes] = [elementCellReaderOf(readingOf(where)), elementCellTestOf(where)];
    expect(values.map((one) => passes(heldValueOf(cellOf(one))))).toEqual(values.map(valueMatcherOf(where)));
  });
  await fc.assert(property, { numRuns: 1_000 });
});

test('a long row that is judged in steps gets the verdict of the matcher', async () => {
  const slice = new TimeSlice(new SimulatedWorld(1).createRuntime('store'));
  const padding = ' '.repeat(128 * 1024);
  const property = fc.asyncProperty(condition, value, async (part, one) => {
    const where: Condition = { op: 'any', of: [part, { op: 'oneOf', path: 'none', fields: [0] }] };
    const stored = storedValue(JSON.stringify(one) + padding, undefined);
    const paced = new PacedCondition(where, slice);
    await paced.prepare(keyOf('k'), stored);
    expect(paced.verdict()).toBe(matcherOf(where)(stored));
  });
  await fc.assert(property, { numRuns: 500 });
});
