// The quick forms of groups and sums against the plain ones.
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ExactSum } from '../src/rows/exact-sum.ts';
import { SumColumn } from '../src/rows/group-columns.ts';
import { Totals } from '../src/rows/totals.ts';
import { countOnly } from '../src/rows/totals-spec.ts';

const seeded = { seed: 117, numRuns: 300 };

test('a column has the exact sum of each group, also after a merge', async () => {
  const money = fc.integer().map((cents) => cents / 100);
  const edge = fc.constantFrom(-0, 0.5, 1, -1, 2 ** 53, -(2 ** 53), Number.MAX_VALUE, -Number.MAX_VALUE, Infinity, 3n);
  const term = fc.oneof({ arbitrary: money, weight: 3 }, edge, fc.maxSafeInteger(), fc.double({ noNaN: true }));
  const property = fc.property(fc.array(fc.array(term), { maxLength: 12 }), (groups) => {
    const [column, merged] = [new SumColumn(), new SumColumn()];
    const wanted = groups.map((terms, slot) => {
      const exact = new ExactSum();
      column.addGroup();
      for (const one of terms) {
        column.add(slot, one);
        if (typeof one === 'bigint') exact.addBigint(one);
        else exact.add(one);
      }
      return exact.total();
    });
    for (const [slot, cell] of (JSON.parse(JSON.stringify(column.cells())) as unknown[]).entries()) {
      merged.addGroup();
      merged.merge(slot, cell);
    }
    for (const sums of [column, merged]) expect(groups.map((_, slot) => sums.total(slot))).toEqual(wanted);
  });
  await fc.assert(property, seeded);
});

test('equal fields are one group, in whichever answers they come', async () => {
  const small = fc.integer({ min: -40, max: 40 });
  const steps = fc.constantFrom(0.5, 2 ** 16, 2 ** 31, 2 ** 32);
  const stepped = fc.tuple(small, steps).map(([times, step]) => times * step);
  const field = fc.oneof(small, small.map(BigInt), small.map(String), stepped, fc.integer());
  const answers = fc.array(fc.array(field, { maxLength: 100, size: 'max' }), { maxLength: 3 });
  const spec = { ...countOnly, groupBy: [{ by: 'value', of: '' }] } as const;
  const property = fc.property(answers, (all) => {
    const client = new Totals(spec);
    for (const fields of all) {
      const store = new Totals(spec);
      for (const one of fields)
        store.addCount(1, typeof one === 'number' ? store.slotOfNumber(one) : store.slotOf([one]));
      client.merge(store.encode());
    }
    const equals = Map.groupBy(all.flat(), (one) => (typeof one === 'string' ? one : Number(one)));
    const wanted = equals
      .values()
      .map((ones) => [ones.find((one) => typeof one === 'number') ?? ones[0], ones.length] as const);
    const groups = client.groups().map(({ count, group }) => [group[0], count] as const);
    expect(groups).toHaveLength(equals.size);
    expect(new Map(groups)).toEqual(new Map(wanted));
  });
  await fc.assert(property, { ...seeded, numRuns: 60 });
});
