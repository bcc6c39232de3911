import { expect, test } from 'vitest';
import { Latches } from '../src/latches.ts';

const keys = (...names: string[]): Uint8Array[] => names.map((name) => Buffer.from(name));

test('a holder adds only a key that nobody holds or waits for, and releases that key with the others', async () => {
  const latches = new Latches();
  const first = await latches.acquire(keys('a'));
  const waiting = latches.acquire(keys('a', 'b'));
  expect(['a', 'b', 'c', 'c'].map((name) => first.add(name))).toEqual([true, false, true, true]);
  const behindAdded = latches.acquire(keys('c'));
  expect(behindAdded).toBeInstanceOf(Promise);
  first.release();
  for (const held of await Promise.all([waiting, behindAdded])) held.release();
  expect(latches.size).toBe(0);
});

test('requests with a common key come one after another, in their order, and others pass', async () => {
  const latches = new Latches();
  const order: string[] = [];
  const first = await latches.acquire(keys('a', 'b', 'a'));
  const second = Promise.resolve(latches.acquire(keys('b', 'c'))).then((held) => {
    order.push('second');
    return held;
  });
  const third = Promise.resolve(latches.acquire(keys('c'))).then((held) => {
    order.push('third');
    return held;
  });
  const other = latches.acquire(keys('d'));
  expect(other).not.toBeInstanceOf(Promise);
  await new Promise(setImmediate);
  expect(order).toEqual([]);
  first.release();
  (await second).release();
  (await third).release();
  expect(order).toEqual(['second', 'third']);
  (await other).release();
  expect(latches.size).toBe(0);
});
