import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Index, open } from '../../src/index.ts';
import { closedAfterTest } from '../databases.ts';

async function keysOf(entries: AsyncIterable<{ readonly key: string }>): Promise<string> {
  const keys: string[] = [];
  for await (const { key } of entries) keys.push(key);
  return keys.join(' ');
}

/** Fields in their ascending order. Those of one group differ only in case or composition. */
const groups = [
  [null],
  [Buffer.of(0)],
  [''],
  ['a', 'A'],
  ['a\0'],
  ['e\u0301', '\u00c9'],
  ['\ud800'],
  ['\ufffd'],
  [-1],
  [2],
  [true],
  [new Date(5)],
] as const;
/** The same fields where case counts. */
const exactOrder = [null, groups[1][0], '', 'A', 'a', 'a\0', 'e\u0301', '\u00c9', ...groups.slice(6).flat()];

type Field = (typeof groups)[number][number];
type Value = { readonly a?: Field | Field[]; readonly b?: Field | Field[]; readonly live?: boolean };
type Kind = { path: 'a' | 'b'; each: boolean; ignoreCase: boolean; nulls: boolean; descending: boolean };

function rankOf(field: Field, { descending, ignoreCase }: Kind): number {
  const rank = ignoreCase ? groups.findIndex((group) => group.some((one) => one === field)) : exactOrder.indexOf(field);
  return descending ? 50 - rank : rank + 10;
}

/** The rows of a value, each as the ranks of its fields. */
function modelRows(value: Value, kinds: readonly Kind[]): string[] {
  let rows = [''];
  for (const [at, kind] of kinds.entries()) {
    const holdsAll = at > 0;
    const found = value[kind.path] ?? null;
    const elements = !Array.isArray(found) ? [found] : found.length === 0 ? [null] : found;
    const ranks = new Set(
      elements.filter((one) => one !== null || kind.nulls || holdsAll).map((one) => rankOf(one, kind)),
    );
    rows = rows.flatMap((row) => [...ranks].map((rank) => `${row}${rank},`));
  }
  return rows;
}

test('every combination of kinds follows a model, with own writes and after their commit', async () => {
  const db = closedAfterTest(await open());
  const flag = fc.boolean();
  const kindOf = (path: Kind['path']) =>
    fc.record({ path: fc.constant(path), ignoreCase: flag, nulls: flag, descending: flag });
  // A structured value cannot hold half of a surrogate pair, and JSON neither bytes nor dates.
  const fieldsOf = (isJson: boolean): Field[] =>
    groups.flat().filter((one) => (isJson ? one === null || typeof one !== 'object' : one !== '\ud800'));
  const cases = flag.chain((isJson) => {
    const field = fc.constantFrom(...fieldsOf(isJson));
    const found = fc.oneof(field, field, fc.array(field, { maxLength: 4 }));
    const value = fc.record({ a: found, b: found, live: flag }, { requiredKeys: [] });
    const write = fc.tuple(fc.constantFrom(...'klmnop'), fc.option(value, { nil: undefined }));
    const round = fc.tuple(fc.array(write, { minLength: 3, maxLength: 6 }), field, field, flag);
    return fc.record({
      isJson: fc.constant(isJson),
      fields: fc.tuple(kindOf('a'), kindOf('b')),
      eachAt: fc.constantFrom(0, 1, -1),
      unique: flag,
      isPartial: flag,
      rounds: fc.array(round, { minLength: 3, maxLength: 3 }),
    });
  });
  let run = 0;
  const property = fc.property(cases, async ({ eachAt, fields, isJson, isPartial, rounds, unique }) => {
    const kinds = fields.map((field, at) => ({ ...field, each: at === eachAt }));
    const values = db.collection(`model ${run++}`, { values: isJson ? 'json' : 'structured' });
    const options = { on: kinds, unique, where: isPartial ? { live: null } : undefined };
    const rowsIn = (entries: ReadonlyMap<string, Value>) =>
      [...entries]
        .filter(([, { live }]) => !isPartial || live === undefined)
        .flatMap(([key, value]) => modelRows(value, kinds).map((row) => row + key))
        .sort();
    const [first] = kinds as [Kind];
    await values.createIndex('kept', options);
    let model = new Map<string, Value>();
    // Only a field with `each` takes an array.
    const fitted = (value: Value): Value => {
      const flat = kinds.filter(({ each, path }) => !each && Array.isArray(value[path]));
      return { ...value, ...Object.fromEntries(flat.map(({ path }) => [path, (value[path] as Field[])[0] ?? null])) };
    };
    for (const [drawn, low, high, reverse] of rounds) {
      const writes = drawn.map(([key, value]) => [key, value && fitted(value)] as const);
      const compare = async (index: Index, entries: ReadonlyMap<string, Value>) => {
        const ranges: [object, (row: string) => boolean][] = [[{}, () => true]];
        if (first.nulls || (low !== null && high !== null)) {
          const start = `${rankOf(low, first)}`;
          const end = `${rankOf(high, first)}`;
          ranges.push([{ prefix: [low] }, (row) => row.startsWith(start)]);
          ranges.push([{ start: [low], end: [high] }, (row) => start <= row && row < end]);
        }
        for (const [range, holds] of ranges) {
          const rows = rowsIn(entries).filter(holds);
          const keys = [...new Set((reverse ? rows.reverse() : rows).map((row) => row.at(-1)))];
          expect(await keysOf(index.scan({ ...range, reverse } as never))).toBe(keys.join(' '));
          expect(await index.count(range as never)).toBe(keys.length);
        }
      };
      const next = new Map(model);
      for (const [key, value] of writes) value === undefined ? next.delete(key) : next.set(key, value);
      const second = kinds[1] as Kind;
      // Entries that lack the second field do not collide.
      const rows = rowsIn(next)
        .map((row) => row.slice(0, -1))
        .filter((row) => second.nulls || !row.endsWith(`,${rankOf(null, second)},`));
      const isDuplicate = unique && new Set(rows).size < rows.length;
      const writing = db.transaction(async (tx) => {
        for (const [key, value] of writes)
          value === undefined ? tx.in(values).delete(key) : tx.in(values).put(key, value);
        if (!isDuplicate) await compare(tx.in(values).by('kept'), next);
      });
      if (isDuplicate) await expect(writing).rejects.toMatchObject({ code: 'duplicate' });
      else await writing;
      if (!isDuplicate) model = next;
      await compare(values.by('kept'), model);
    }
    await values.createIndex('built', options);
    expect(await keysOf(values.by('built').scan())).toBe(await keysOf(values.by('kept').scan()));
    for (const name of ['kept', 'built']) expect((await values.checkIndex(name)).faults).toEqual([]);
  });
  await fc.assert(property, { numRuns: process.env['FLOTILLA_SOAK'] === '0' ? 20 : 40 });
});
