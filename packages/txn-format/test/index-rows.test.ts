import { collectionPrefix } from '@flotilla/region';
import { expect, test } from 'vitest';
import { conditionOf } from '../src/indexes/field-condition.ts';
import { plainField } from '../src/indexes/index-kind.ts';
import { IndexRows } from '../src/indexes/index-rows.ts';

test('a field with half of a surrogate pair has the key that 0.4 gave it, and a spare key behind that', () => {
  const rows = new IndexRows('users', { id: '1', name: 'a', on: ['a'], unique: true, keys: 'text', isReady: true });
  const [row] = rows.rowsOf({ key: collectionPrefix('users'), value: { a: '\ud800' }, expiresAtMs: undefined });
  const places = rows.placesOf(row!).map((key) => Buffer.from(key.subarray(rows.prefix.length)).toString('hex'));
  expect(places).toEqual(['02efbfbd00', '02efbfbd000000d8']);
});

test('the bytes of index rows 3 stay as they are', () => {
  const fields = [
    { ...plainField, each: true, ignoreCase: true, nulls: true },
    { ...plainField, descending: true },
  ];
  const where = [conditionOf('at', new Date(1)), conditionOf('size', 2n), conditionOf('id', Uint8Array.of(1))];
  const index = { id: '1', name: 'a', on: ['a', 'b'], unique: false, keys: 'text', isReady: true } as const;
  const rows = new IndexRows('users', { ...index, kind: { fields, where } });
  const key = Buffer.concat([collectionPrefix('users'), Buffer.from('k')]);
  const keysOf = (value: object) =>
    rows
      .rowsOf({ key, value, expiresAtMs: undefined })
      .map((row) => Buffer.from(row.key).toString('hex', rows.prefix.length));
  const value = { a: ['\u00c9', null, '\ud800', 'E\u0301', {}], b: 'a', at: new Date(1), size: 2n, id: Buffer.of(1) };
  expect(keysOf(value)).toEqual(['0265cc8100fc9effff006b', '00fc9effff006b', '02eda08000fc9effff006b']);
  for (const other of [{ at: 1 }, { size: 2 }, { id: '\x01' }]) expect(keysOf({ ...value, ...other })).toEqual([]);
});
