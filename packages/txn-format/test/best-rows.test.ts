// The best rows and the best groups against a plain sort, however the entries are divided among stores.
import { runSteps } from '@flotilla/runtime';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Totals } from '../src/rows/totals.ts';
import { countOnly, decodeTotalsSpec, encodeTotalsSpec, type TotalsSpec } from '../src/rows/totals-spec.ts';

/** Each lies behind the one before it. */
const ascending = [null, Buffer.of(0), '', 'a', '\uffff', '😀', -Infinity, -3n, 0.5, 2, 2n ** 70n, true, new Date(2)];
const rank = fc.nat(ascending.length - 1);
const entries = fc.array(fc.record({ a: rank, b: rank, n: fc.integer({ min: -9, max: 9 }), store: fc.nat(2) }), {
  maxLength: 400,
  size: 'max',
});
const keyOf = (at: number) => `\xff${String(at).padStart(3, '0')}`;
const seeded = { seed: 117, numRuns: 60 };

type Entry = { a: number; b: number; n: number; store: number };

/** Stores 1 and 2 answer over the wire, and the client adds the entries of store 0 itself. */
function gathered(spec: TotalsSpec, all: readonly Entry[], termOf: (n: number) => unknown = Number) {
  const stores = [new Totals(spec), ...[1, 2].map(() => new Totals(decodeTotalsSpec(encodeTotalsSpec(spec))))];
  for (const [at, { a, b, n, store }] of all.entries())
    stores[store]?.addDecoded(Buffer.from(keyOf(at), 'latin1'), { a: ascending[a], b: ascending[b], n: termOf(n) });
  const [client, ...others] = stores as [Totals, ...Totals[]];
  for (const store of others) client.merge(store.encode());
  return client;
}

test('the best rows are the first of a plain sort, from any place and in both directions', async () => {
  const flags = fc.tuple(fc.boolean(), fc.boolean(), fc.boolean());
  const place = fc.option(fc.nat(), { nil: undefined });
  const property = fc.property(
    entries,
    flags,
    fc.integer({ min: 1, max: 30 }),
    place,
    (all, [downA, downB, isReverse], keep, lot) => {
      const sorted = all
        .map((entry, at) => ({ ...entry, at }))
        .sort((x, y) => (downA ? y.a - x.a : x.a - y.a) || (downB ? y.b - x.b : x.b - y.b) || x.at - y.at)
        .map(({ a, at, b }) => ({ fields: [ascending[a] ?? null, ascending[b] ?? null], key: keyOf(at) }));
      const at = lot === undefined || all.length === 0 ? undefined : lot % all.length;
      const orderBy = [
        { path: 'a', isDescending: downA },
        { path: 'b', isDescending: downB },
      ];
      const totals = gathered(
        { ...countOnly, best: { orderBy, isReverse, keep, from: at === undefined ? at : sorted[at] } },
        all,
      );
      const first = (isReverse ? sorted.slice(0, at).reverse() : sorted.slice(at)).slice(0, keep);
      for (const skipped of [0, keep >> 1, keep])
        expect(runSteps(totals.best!.rows(skipped))).toEqual(first.slice(skipped));
      expect(totals.count).toBe(all.length);
    },
  );
  await fc.assert(property, seeded);
});

test('the best groups are the first of a plain sort', async () => {
  const terms = fc.constantFrom<(n: number) => number | bigint>(Number, BigInt, (n) => n / 4);
  const property = fc.property(entries, terms, fc.integer({ min: 1, max: 40 }), (all, termOf, limit) => {
    const groupBy = [
      { by: 'value', of: 'a' },
      { by: 'value', of: 'b' },
    ] as const;
    const spec = { ...countOnly, sum: ['n'], groupBy };
    const totals = gathered(spec, all, termOf);
    const wanted = [...Map.groupBy(all, ({ a, b }) => 100 * a + b)]
      .map(([name, members]) => ({ name, count: members.length, sum: members.reduce((sum, { n }) => sum + n, 0) }))
      .sort((x, y) => y.sum - x.sum || x.name - y.name)
      .map(({ count, name, sum }) => ({
        group: [ascending[Math.floor(name / 100)], ascending[name % 100]],
        count,
        sum: [termOf(sum)],
        min: [],
        max: [],
      }));
    expect(totals.groups([{ of: 'sum', at: 0, isDescending: true }], limit)).toEqual(wanted.slice(0, limit));
  });
  await fc.assert(property, seeded);
});

test('a deep page is encoded, merged and chosen in steps, and only its own rows are sorted', () => {
  const rows = 10_000;
  const spec = { ...countOnly, best: { orderBy: [{ path: 'n', isDescending: false }], isReverse: false, keep: rows } };
  const [store, client] = [new Totals(spec), new Totals(spec)];
  for (let at = 0; at < rows; at += 1) store.addDecoded(Buffer.from(`k${at}`), { n: (at * 7_919) % rows });
  const stepsOf = (steps: Iterable<void>) => [...steps].length;
  expect(stepsOf(store.encodeInSteps())).toBeGreaterThan(rows / 500);
  expect(stepsOf(client.mergeInSteps(store.encode()))).toBeGreaterThan(rows / 500);
  expect(stepsOf(client.best!.rows())).toBeGreaterThan(rows / 500);
  expect(stepsOf(client.best!.rows(rows - 2))).toBe(0);
  expect(runSteps(client.best!.rows(rows - 2)).map(({ fields }) => fields)).toEqual([[rows - 2], [rows - 1]]);
});
