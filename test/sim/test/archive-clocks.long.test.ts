import { SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { Operation } from '../src/archive/days/operation.ts';
import { operatorDays } from '../src/archive/days/operator-days.ts';

const dayMs = 86_400_000;

test('a time that a clock has skipped gives the last state before it, although an earlier start was a month ahead', async () => {
  const world = new SimulatedWorld(1);
  const operation = new Operation(world);
  const play = async () => {
    await operation.production.start(operation.options);
    await operation.workCalmly();
    await operatorDays['a start with a wrong clock']?.(operation);
    const { clock } = operation.production.runtime;
    const rightMs = operation.nowMs;
    await operation.work(3_000);
    clock.jumpWall(-dayMs);
    await operation.work(3_000);
    const atMs = operation.nowMs;
    await operation.work(3_000);
    clock.jumpWall(dayMs);
    await operation.workCalmly();
    const { namedMs, notes, state } = await operation.restored({ atMs });
    await operation.judgeState('the restore is wrong', state, namedMs);
    await operation.production.wipe();
    expect(notes).toEqual([expect.stringMatching(/cannot tell the state of that time/)]);
    expect(namedMs).toBeGreaterThan(rightMs);
  };
  let isOver = false;
  const playing = play().finally(() => {
    isOver = true;
  });
  await Promise.all([playing, world.runUntil(() => isOver, 600_000)]);
  expect(isOver).toBe(true);
});
