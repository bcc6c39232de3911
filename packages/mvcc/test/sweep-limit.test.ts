import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { SweepLimit, sweptKeysAtOnce } from '../src/entries/sweep-limit.ts';

test('small steps run side by side, full ones one after another, and one that hangs is passed', async () => {
  const timeouts: (() => void)[] = [];
  const after = (_ms: number, callback: () => void) => {
    timeouts.push(callback);
    return { cancel() {} };
  };
  const limit = new SweepLimit({ after });
  const ends: (() => void)[] = [];
  for (const keys of [1, 1, sweptKeysAtOnce, sweptKeysAtOnce, 1]) {
    void limit.run(keys, () => new Promise<void>((end) => ends.push(end)));
  }
  const begunAfter = async (event?: () => void) => {
    event?.();
    await setImmediate();
    return ends.length;
  };
  expect(await begunAfter()).toBe(2);
  expect(await begunAfter(ends[0])).toBe(2);
  expect(await begunAfter(ends[1])).toBe(3);
  expect(await begunAfter(timeouts[2])).toBe(4);
  // The step that was passed does not give its room back twice.
  expect(await begunAfter(ends[2])).toBe(4);
  expect(await begunAfter(ends[3])).toBe(5);
});
