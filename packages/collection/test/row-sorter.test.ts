import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { RowSorter } from '../src/indexes/row-sorter.ts';

const prefix = Buffer.from('rows');

/** Few different bytes and long common stretches give equal keys, keys that begin others, and deep buckets. */
const pieces = fc.oneof(
  fc.constantFrom([0], [1], [255], new Array<number>(31).fill(7), new Array<number>(300).fill(0)),
  fc.array(fc.nat(255), { maxLength: 2 }),
);
const keys = fc.array(pieces, { maxLength: 4 }).map((parts) => Buffer.concat([prefix, Buffer.from(parts.flat())]));

it('gives the rows back as a stable sort by their keys does', async () => {
  await fc.assert(
    fc.asyncProperty(fc.array(keys, { maxLength: 400, size: 'max' }), fc.nat(400), async (list, sortedRows) => {
      const rows = [...list.slice(0, sortedRows).sort(Buffer.compare), ...list.slice(sortedRows)].map((key, at) => ({
        key,
        value: Buffer.from(String(at).repeat(at % 7 === 0 ? 130 : 1)),
      }));
      const sorter = new RowSorter(prefix);
      for (const row of rows) sorter.add(row);
      const shown = ({ key, value }: { key: Uint8Array; value: Uint8Array }) => `${key.toHex()} ${value.toHex()}`;
      expect([...sorter.sorted()].map(shown)).toEqual(rows.sort((a, b) => Buffer.compare(a.key, b.key)).map(shown));
    }),
    { numRuns: 60 },
  );
});

it('keeps a row in little more than its own bytes', () => {
  const sorter = new RowSorter(prefix);
  sorter.add({ key: Buffer.from('rows12345'), value: Buffer.from('abc') });
  expect(sorter.bytes).toBe(5 + 3 + 12);
});
