import { expect, test } from 'vitest';
import { KeyTable, pooledKeys } from '../src/table/key-table.ts';

const limits = { maxKeyBytes: 100, maxValueBytes: 10_000, maxTransactionBytes: 1e8, maxTransactionKeys: 1e5 };
const keyOf = (at: number) => Buffer.from(`key ${at}`);

/** The memory that the writes behind the pooled ones keep alive. */
function memoryOf(writes: KeyTable) {
  const kept = writes.writes().slice(pooledKeys);
  const buffers = new Set(kept.flatMap(({ key, value = key }) => [key.buffer, value.buffer]));
  return { count: buffers.size, bytes: buffers.values().reduce((sum, { byteLength }) => sum + byteLength, 0) };
}

test('the short writes of a large transaction share a few blocks, and keep nothing else alive', () => {
  const writes = new KeyTable(limits);
  const large = Buffer.alloc(4_000_000);
  for (let at = 0; at < 2_000; at += 1) writes.set(keyOf(at), large.subarray(200 * at, 200 * (at + 1)).fill(at));
  for (let at = 0; at < 2_000; at += 1)
    expect(writes.get(keyOf(at))?.value?.toHex()).toBe(Buffer.alloc(200, at).toHex());
  expect(memoryOf(writes).count).toBeLessThan(20);
  expect(memoryOf(writes).bytes).toBeLessThan(500_000);
});

test('a key that is overwritten between other writes does not make each of those keep a block', () => {
  const writes = new KeyTable(limits);
  for (let at = 0; at < 300; at += 1) {
    writes.set(keyOf(at), Buffer.from('short'));
    for (let round = 0; round < 70; round += 1) writes.set(keyOf(0), Buffer.alloc(1_000));
  }
  expect(memoryOf(writes).bytes).toBeLessThan(50_000);
});

test.each([
  { count: 256, bytes: 1 },
  { count: 2, bytes: 512 * 1024 },
])('beyond $count found entries of $bytes bytes a table says that it lacks some', ({ bytes, count }) => {
  const table = new KeyTable(limits);
  const add = (name: string, isReplaced?: boolean) =>
    table.addFound(name, { key: Buffer.from(name), value: Buffer.alloc(bytes) }, isReplaced);
  for (let at = 0; at < count; at += 1) add(`${at}`);
  add('replaced', true);
  expect(table.hasFoundOthers).toBe(false);
  add('more');
  expect(table.hasFoundOthers).toBe(true);
  expect(['0', 'replaced', 'more'].filter((name) => table.find(name)?.found)).toEqual(['0', 'replaced']);
});
