import { expect, test } from 'vitest';
import { ThreadClock } from '../src/index.ts';

/** A thread whose clock started `laterMs` after that of its parent. */
function threadOf(laterMs: number) {
  const parent = { nowMs: 10_000 };
  return { parent, clock: new ThreadClock({ monotonicMs: () => parent.nowMs - laterMs, wallMs: () => 7 }) };
}

test('a clock that started anew is behind its parent by the quickest reading, and never ahead', () => {
  const { parent, clock } = threadOf(9_900);
  const lagAfter = (travelMs: number): number => {
    const reading = parent.nowMs;
    parent.nowMs += travelMs;
    clock.catchUp(reading);
    parent.nowMs += 1_000;
    return parent.nowMs - clock.monotonicMs();
  };
  expect([300, 500, 2, 40, 0].map(lagAfter)).toEqual([300, 300, 2, 2, 0]);
  expect(clock.wallMs()).toBe(7);
});

test('a clock that all threads share stays exact, however late a reading arrives', () => {
  const { parent, clock } = threadOf(0);
  clock.catchUp(parent.nowMs - 5_000);
  expect(clock.monotonicMs()).toBe(parent.nowMs);
});
