import { collectionPrefix, rewriteKey } from '@flotilla/region';
import { expect, test } from 'vitest';
import { conditionOf } from '../src/indexes/field-condition.ts';
import { plainField } from '../src/indexes/index-kind.ts';
import { IndexRows } from '../src/indexes/index-rows.ts';
import { describedKey, shownRowKey } from '../src/shown-key.ts';

test('a field with half of a surrogate pair has the key that 0.4 gave it, and a spare key behind that', () => {
  const rows = new IndexRows('users', { id: '1', name: 'a', on: ['a'], unique: true, keys: 'text', isReady: true });
  const [row] = rows.rowsOf({
    key: collectionPrefix('users'),
    value: { a: '\ud800' },
    isJson: false,
    expiresAtMs: undefined,
  });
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
      .rowsOf({ key, value, isJson: false, expiresAtMs: undefined })
      .map((row) => Buffer.from(row.key).toString('hex', rows.prefix.length));
  const value = { a: ['\u00c9', null, '\ud800', 'E\u0301', {}], b: 'a', at: new Date(1), size: 2n, id: Buffer.of(1) };
  expect(keysOf(value)).toEqual(['0265cc8100fc9effff006b', '00fc9effff006b', '02eda08000fc9effff006b']);
  for (const other of [{ at: 1 }, { size: 2 }, { id: '\x01' }]) expect(keysOf({ ...value, ...other })).toEqual([]);
});

test('the bytes of index rows 4 and 5 stay as they are', () => {
  const key = Buffer.concat([collectionPrefix('users'), Buffer.from('k')]);
  const kind = { fields: [plainField, { ...plainField, each: true }], where: [] };
  const keysOf = (value: object, unique = false) =>
    ([4, 5] as const).map((format) => {
      const index = { id: '1', name: 'a', on: ['a', 'b'], unique, keys: 'text', isReady: true, kind } as const;
      const rows = new IndexRows('users', index, format);
      const [row] = rows.rowsOf({ key, value: { a: true, ...value }, isJson: true, expiresAtMs: undefined });
      return row?.name.slice(rows.prefix.length + 1);
    });
  for (const [b, form] of [
    ['2027-02-01T09:00+09:00', '2027-02-01'],
    ['2027-02-01 09:00', '2027-02-01T09:00:00.000Z'],
    ['1970-01-01T00:00:00.000000007Z', '1970-01-01T00:00:00.000Z\0\xff08640000000000001000007'],
  ])
    expect(keysOf({ b }, true)).toEqual([`\x02${b}\0`, `\x02${form}\0`]);
  expect(keysOf({}, true)).toEqual([undefined, '\0\0k']);
  expect(keysOf({ b: [] })).toEqual(['\x0c\0k', '\0\0k']);
});

test('a row is shown by its fields, whatever their types and their order, but not in an error', () => {
  const value = { a: 'r\0\u001b', b: new Date(86_400_000), c: -2.5, d: Uint8Array.of(0, 255), e: -7n, f: true };
  const on = Object.keys(value);
  const key = Buffer.concat([collectionPrefix('bookings'), Buffer.from('k')]);
  for (const [descending, unique] of [false, true].flatMap((one) => [[one, false] as const, [one, true] as const])) {
    const kind = { fields: on.map(() => ({ ...plainField, descending })), where: [] };
    const rows = new IndexRows('bookings', { id: '1', name: 'a', on, unique, keys: 'text', isReady: true, kind });
    const [row] = rows.rowsOf({ key, value, isJson: false, expiresAtMs: undefined });
    expect(describedKey(row!.key)).toBe('an index of the collection "bookings"');
    expect(shownRowKey(row!.key, 'bookings')).toBe(
      '["r\\u0000\\u001b", 1970-01-02T00:00:00.000Z, -2.5, 0x00ff, -7n, true]',
    );
  }
  expect(describedKey(rewriteKey('bookings', '\x06'))).toBe('an index of the collection "bookings"');
});
