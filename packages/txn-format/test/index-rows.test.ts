import { collectionPrefix } from '@flotilla/region';
import { expect, test } from 'vitest';
import { IndexRows } from '../src/indexes/index-rows.ts';

test('a field with half of a surrogate pair has the key that 0.4 gave it, and a spare key behind that', () => {
  const rows = new IndexRows('users', { id: '1', name: 'a', on: ['a'], unique: true, keys: 'text', isReady: true });
  const [row] = rows.rowsOf({ key: collectionPrefix('users'), value: { a: '\ud800' }, expiresAtMs: undefined });
  const places = rows.placesOf(row!).map((key) => Buffer.from(key.subarray(rows.prefix.length)).toString('hex'));
  expect(places).toEqual(['02efbfbd00', '02efbfbd000000d8']);
});
