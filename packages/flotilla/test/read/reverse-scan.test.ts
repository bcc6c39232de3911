import { expect, test } from 'vitest';
import { collect, databases } from '../databases.ts';

test.each(databases)('a database %s scans in reverse', async (_name, openDatabase) => {
  const db = await openDatabase();
  for (const key of ['a', 'b', 'b1', 'b2', 'c', 'd']) await db.put(key, key.toUpperCase());
  await db.delete('d');
  await db.transaction(async (tx) => tx.put('z', 'apart'));
  const keysOf = async (range: object) => (await collect(db.scan({ ...range, reverse: true }))).map(({ key }) => key);
  expect(await keysOf({})).toEqual(['c', 'b2', 'b1', 'b', 'a']);
  expect(await keysOf({ prefix: 'b' })).toEqual(['b2', 'b1', 'b']);
  expect(await keysOf({ start: 'b', end: 'b2' })).toEqual(['b1', 'b']);
  expect(await keysOf({ end: 'c', limit: 2 })).toEqual(['b2', 'b1']);
  expect(await keysOf({ start: 'c', end: 'a' })).toEqual([]);
  const [last] = await collect(db.bytes.scan({ reverse: true, limit: 1 }));
  expect(Buffer.from(last?.value ?? []).toString()).toBe('C');
});
