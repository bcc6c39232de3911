import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Totals } from '../src/rows/totals.ts';
import { countOnly, type Grouping } from '../src/rows/totals-spec.ts';

function groupsOf(values: unknown[], by: (string | Grouping)[], sum: string[] = [], max: string[] = []) {
  const groupBy = by.map((of): Grouping => (typeof of === 'string' ? { by: 'value', of } : of));
  const totals = new Totals({ ...countOnly, groupBy, sum, max });
  for (const value of values) totals.addDecoded(Buffer.of(), value);
  return totals.groups().map((one) => [...one.group, one.count, ...one.sum, ...one.max]);
}

const orders = [
  {
    fee: 1,
    tags: ['gift', 'rush', 'gift'],
    lines: [
      { sku: 'oar', cents: 300, sent: '2026-03-01', sizes: [1, 2] },
      { sku: 'rope', cents: 50, sent: '2026-04-01', sizes: [] },
      { sku: 'oar', cents: 200, sent: '2026-04-03', sizes: [2, 2] },
    ],
  },
  { fee: 10, tags: new Set(['gift']), lines: [{ sku: 'rope', cents: 70 }, { cents: 4 }] },
  { fee: 100, tags: [], lines: [] },
];

test('an entry is once in the group of each of its elements, and an empty array is a missing field', () => {
  expect(groupsOf(orders, ['tags'], ['fee', 'lines.cents'])).toEqual([
    [null, 1, 100, 0],
    ['gift', 2, 11, 624],
    ['rush', 1, 1, 550],
  ]);
});

test('totals through the same array take the fields of the same element', () => {
  expect(
    groupsOf(orders, ['lines.sku'], ['lines.cents', 'fee', 'lines.sizes', 'lines.0.cents'], ['lines.cents']),
  ).toEqual([
    [null, 2, 4, 110, 0, 70, 4],
    ['oar', 1, 500, 1, 7, 300, 300],
    ['rope', 2, 120, 11, 0, 370, 70],
  ]);
  expect(groupsOf(orders.slice(0, 1), ['lines.sizes'], ['lines.cents', 'lines.sizes'])).toEqual([
    [null, 1, 50, 0],
    [1, 1, 300, 1],
    [2, 1, 500, 6],
  ]);
});

test('groupings through one array share the element, and those through two combine theirs', () => {
  const month = { by: 'month', of: 'lines.sent', timeZone: 'UTC' } as const;
  expect(groupsOf(orders.slice(0, 1), ['lines.sku', month], ['lines.cents'])).toEqual([
    ['oar', '2026-03', 1, 300],
    ['oar', '2026-04', 1, 200],
    ['rope', '2026-04', 1, 50],
  ]);
  expect(groupsOf(orders.slice(0, 1), ['tags', 'lines.sku'], ['lines.cents'])).toEqual([
    ['gift', 'oar', 1, 500],
    ['gift', 'rope', 1, 50],
    ['rush', 'oar', 1, 500],
    ['rush', 'rope', 1, 50],
  ]);
});

test.for([{ to: { land: 'NO' } }, { to: [{ land: 'NO' }] }, { to: [[1]] }, { to: new Map() }])(
  'grouping by an object is refused (%#)',
  (value) => {
    for (const by of ['to', { by: 'day', of: 'to', timeZone: 'UTC' } as const])
      expect(() => groupsOf([value], [by])).toThrow('groupBy: the field "to" of an entry is an object');
  },
);

test('the combinations of one entry are limited', () => {
  const list = Array(400).fill(1);
  expect(() => groupsOf([{ a: list, b: list }], ['a', 'b'])).toThrow('over 100000 elements');
});

test('the groups of lines are those of a plain model', async () => {
  const line = fc.record({ sku: fc.nat(3), cents: fc.nat(999) });
  const order = fc.record({ fee: fc.nat(99), lines: fc.array(line, { minLength: 1, maxLength: 5 }) });
  const total = (terms: number[]) => terms.reduce((sum, term) => sum + term, 0);
  const property = fc.property(fc.array(order), (all) => {
    const wanted = [0, 1, 2, 3].flatMap((sku) => {
      const members = all.filter(({ lines }) => lines.some((one) => one.sku === sku));
      const cents = all.flatMap(({ lines }) => lines.filter((one) => one.sku === sku).map((one) => one.cents));
      return members.length === 0 ? [] : [[sku, members.length, total(cents), total(members.map(({ fee }) => fee))]];
    });
    expect(groupsOf(all, ['lines.sku'], ['lines.cents', 'fee'])).toEqual(wanted);
  });
  await fc.assert(property);
});
