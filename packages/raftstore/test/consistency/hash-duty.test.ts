import { expect, test } from 'vitest';
import { HashDuty } from '../../src/consistency/hash-duty.ts';

/** The ticks of 100 ms from the end of a hash until the next may begin. */
function restAfter(hashTicks: number, operationsPerTick: number): number {
  const duty = new HashDuty(100);
  let tick = 1;
  while (!duty.tick(tick <= hashTicks, tick * operationsPerTick)) tick += 1;
  return tick - hashTicks;
}

test('a quiet store compares without a rest', () => expect(restAfter(20, 5)).toBe(1));
test('a busy store hashes for a sixteenth of the time', () => expect(restAfter(20, 50)).toBe(300));
test('no rest is longer than five minutes', () => expect(restAfter(10_000, 50)).toBe(3_000));

test('a short pause in the load does not end the rest, and a long one does', () => {
  const duty = new HashDuty(100);
  for (let tick = 1; tick <= 100; tick += 1) duty.tick(true, tick * 50);
  const mayBegin = Array.from({ length: 400 }, () => duty.tick(false, 5_000));
  expect([mayBegin[250], mayBegin[399]]).toEqual([false, true]);
});
