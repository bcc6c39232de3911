import { expect, test } from 'vitest';
import { LeaseWatch } from '../src/lease-watch.ts';

/** The time of the first look that finds a lease of two seconds run out. */
function takeoverMs(timesMs: readonly number[], versionAt: (ms: number) => string, pollMs?: number) {
  let nowMs = 0;
  const watch = new LeaseWatch({ monotonicMs: () => nowMs, wallMs: () => -nowMs }, pollMs);
  return timesMs.find((ms) => {
    nowMs = ms;
    return watch.look(versionAt(ms), 2_000);
  });
}

const every = (stepMs: number, fromMs = 0) => Array.from({ length: 100 }, (_, at) => fromMs + at * stepMs);

test('a lease runs out when its record has been unchanged for its time, from the first look on', () => {
  expect(takeoverMs(every(100, 5_000), () => 'same')).toBe(7_000);
});

test('a change of the record begins the time anew', () => {
  expect(takeoverMs(every(100), (ms) => (ms < 1_900 ? 'old' : 'new'))).toBe(3_900);
});

test('an outage between two looks counts as a quarter of the lease', () => {
  expect(takeoverMs([0, ...every(100, 60_000)], () => 'same')).toBe(61_500);
});

test('the usual pause of a waiter who looks seldom is no outage', () => {
  expect(takeoverMs(every(1_000), () => 'same', 1_000)).toBe(2_000);
});
