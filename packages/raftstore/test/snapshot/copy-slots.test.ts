import { expect, test } from 'vitest';
import { CopySlots } from '../../src/snapshot/copy-slots.ts';

test('copies that are stuck give up their slots in the end, and keep their files', () => {
  const slots = new CopySlots(1_000);
  const stuck = { isNeeded: () => true, discard: () => expect.unreachable() };
  const takeAll = (nowMs: number) => [1, 2, 3, 4].filter((regionId) => slots.take(regionId, stuck, nowMs));
  expect([takeAll(0), takeAll(999)]).toEqual([
    [1, 2, 3],
    [1, 2, 3],
  ]);
  expect(slots.take(4, stuck, 1_000)).toBe(true);
});
