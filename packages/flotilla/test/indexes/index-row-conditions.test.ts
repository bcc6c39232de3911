import { isPlainObject } from '@flotilla/runtime';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { allOf, anyOf, gt, gte, lt, not, oneOf, open, startsWith, type Where } from '../../src/index.ts';
import { closedAfterTest, collect, databases } from '../databases.ts';
import { recordTraces } from '../traces.ts';

describe.each([databases[0], databases[2]] as typeof databases)('%s', (_name, make) => {
  test('a condition on fields of an index reads only the entries that a call needs', async () => {
    const rows = 3_000;
    const orders = (await make()).collection<{ shop: string; cents: unknown; n: number }>('orders');
    await orders.createIndex('cents', { on: ['shop', 'n', { path: 'cents', descending: true }] });
    const keyOf = (n: number) => `k${String(n).padStart(4, '0')}`;
    await orders.batch(
      Array.from({ length: rows }, (_, n) => ({ type: 'put', key: keyOf(n), value: { shop: 'a', cents: n % 100, n } })),
    );
    const traces = recordTraces();
    /** A call that passes all rows examines them, the catalog, and the entries that it reads. */
    const measured = async <Result>(call: () => Promise<Result>) => {
      let result: Result | undefined;
      traces.take();
      await traces.request(async () => {
        result = await call();
      });
      const { attributes } = traces.take().find(({ name }) => name.endsWith(' orders')) ?? {};
      const entries = Number(attributes?.['flotilla.examined_rows']) - rows - 1;
      return { result, entries, cached: Number(attributes?.['flotilla.cached_rows'] ?? 0) };
    };
    const index = orders.by('cents');
    const range = { equals: 'a', where: { cents: 7 } };
    expect(await measured(() => index.count(range))).toMatchObject({ result: 30, entries: 0 });
    const again = await measured(() => index.count({ equals: 'a', where: { cents: gte(50) } }));
    expect(again).toMatchObject({ result: 1_500, entries: 0 });
    expect(again.cached).toBeGreaterThan(rows / 2);
    expect(await measured(async () => (await collect(index.scan(range))).length)).toMatchObject({
      result: 30,
      entries: 30,
    });
    expect(await measured(() => index.aggregate({ ...range, sum: 'n' }))).toMatchObject({
      result: { count: 30, sum: 43_710 },
      entries: 30,
    });
    const beyond = await measured(() => index.page({ ...range, offset: 31 }));
    expect(beyond).toMatchObject({ result: { entries: [] }, entries: 0 });
    const sorted = await measured(() => index.page({ ...range, orderBy: { n: 'desc' }, limit: 1, total: true }));
    expect(sorted.result).toMatchObject({ entries: [{ key: 'k2907' }], total: 30 });
    expect(sorted.entries).toBeLessThanOrEqual(32);

    // The cache has these rows, but none of them proves anything by itself.
    await orders.put('k2500', { shop: 'a', cents: { no: 'order' }, n: 2_500 });
    await orders.put('k2600', { shop: 'a', cents: 7, n: 2_600 }, { ttlMs: 600_000 });
    expect(await measured(() => index.count(range))).toMatchObject({ result: 31, entries: 2 });
    expect(await index.count({ equals: 'a', where: { cents: not(7) } })).toBe(rows - 31);
  });
});

test('a condition selects the same entries by the rows of an index as by the keys', async () => {
  const db = closedAfterTest(await open(':memory:'));
  const noon = Date.parse('2026-05-01T12:00Z');
  const inJson = [
    5e11,
    5e11 + 0.5,
    2 ** 60,
    noon,
    true,
    'Ab',
    'ab',
    'a\u{fffd}',
    '2026-05-01T12:00Z',
    '2026-05-01T14:00+02:00',
  ];
  const beyondJson = [500_000_000_000n, 2n ** 60n + 1n, new Date(noon), new Date(noon + 1)];
  const limit = fc.constantFrom<unknown>(...inJson, ...beyondJson, 'a\ud800');
  const field = fc.oneof(
    limit,
    fc.constant(null),
    fc.constantFrom('a', 'A', 'a\u{fffd}', '2026-05-01T14').map(startsWith),
    fc.array(limit, { maxLength: 3 }).map((values) => oneOf(values as number[])),
    fc.tuple(fc.constantFrom(gt, gte, lt), limit).map(([operator, value]) => operator(value as number)),
  );
  const leaf = fc.tuple(fc.constantFrom('first', 'second', 'other'), field).map(([path, test]) => ({ [path]: test }));
  const pair = fc.tuple(leaf, leaf);
  const condition = fc.oneof(
    leaf,
    leaf.map((one) => not(one)),
    pair.map((both) => allOf(...both)),
    pair.map((both) => anyOf(...both)),
  );
  const cases = fc
    .tuple(fc.boolean(), fc.constantFrom('descending', 'ignoreCase', 'each', 'nulls'))
    .chain(([isJson, option]) => {
      const own = isJson ? ['a\ud800'] : [...beyondJson, Number.NaN, Buffer.of(0, 1)];
      const stored = fc.constantFrom<unknown>(...inJson, ...own, null, undefined, { no: 'order' });
      const value = fc.record({ first: stored, second: fc.oneof(stored, fc.constant([5e11, 'ab'])), other: stored });
      return fc.record({
        isJson: fc.constant(isJson),
        option: fc.constant(option),
        values: fc.array(fc.tuple(value, fc.boolean()), { minLength: 40, maxLength: 50 }),
        conditions: fc.array(condition, { minLength: 12, maxLength: 12 }),
      });
    });
  let runs = 0;
  const property = fc.asyncProperty(cases, async ({ conditions, isJson, option, values }) => {
    const rows = db.collection<unknown>(`rows${runs++}`, { values: isJson ? 'json' : ('structured' as 'json') });
    if (option === 'each') for (const [value] of values) if (isPlainObject(value.second)) value.second = [];
    const hasArrays = option === 'each';
    await db.transaction(async (tx) => {
      for (const [at, [value, expires]] of values.entries()) {
        const fields = Object.entries(value).filter(
          ([, one]) => one !== undefined && (hasArrays || !Array.isArray(one)),
        );
        tx.in(rows).put(`k${at}`, { owner: 'ada', ...Object.fromEntries(fields) }, expires ? { ttlMs: 600_000 } : {});
      }
    });
    await rows.createIndex('all', { on: ['owner', 'first', { path: 'second', [option]: true }] });
    const index = rows.by('all');
    for (const where of conditions as Where<unknown>[]) {
      const range = { equals: 'ada', where };
      const wanted = await collect(rows.keys({ where }));
      const found = await collect(index.keys(range));
      expect(found.toSorted()).toEqual(wanted);
      expect(await index.count(range)).toBe(wanted.length);
      const { entries, total } = await index.page({ ...range, offset: 1, limit: 2, total: true });
      expect([entries.map(({ key }) => key), total]).toEqual([found.slice(1, 3), wanted.length]);
      await using tx = await db.begin();
      tx.in(rows).put('k0', { owner: 'ada', first: 5e11, second: 'Ab' });
      expect(await tx.in(rows).by('all').count(range)).toBe(await tx.in(rows).count({ where }));
    }
  });
  await fc.assert(property, { numRuns: 12, endOnFailure: true });
});
