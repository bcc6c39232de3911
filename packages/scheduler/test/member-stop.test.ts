import { SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import type { SchedulerMember } from '../src/member/scheduler-member.ts';
import { answer } from './fixtures.ts';
import { openThreeMembers } from './simulated-members.ts';

/** Three members, of which one has just learned that the first has promoted the two others. Deliveries may overtake each other, as streams do. */
async function startGrowing(seed: number, maxSyncMs: number, lostType?: string) {
  const world = new SimulatedWorld(seed);
  const { random, timers } = world.createRuntime('world');
  const { disks, members } = await openThreeMembers(world, {
    lostType,
    travel: () => timers.sleep(random.integer(1, 11)),
    afterEach: (first) => answer(world, first.whenLeading()),
  });
  for (const disk of disks)
    disk.faults = { sync: () => timers.sleep(random.integer(0, maxSyncMs)).then(() => undefined) };
  const seesThreeVoters = (member: SchedulerMember) => member.describeMembers().every(({ isVoter }) => isVoter);
  expect(await world.runUntil(() => members.some(seesThreeVoters), 10_000)).toBe(true);
  return { disks, members, random, timers, world };
}

test.each([5, 50, 300])(
  'two of three voters go on when the first stops just after their promotion, with syncs of up to %d ms',
  async (maxSyncMs) => {
    for (let seed = 1; seed <= 40; seed += 1) {
      const { members, random, world } = await startGrowing(seed, maxSyncMs);
      const [first, ...others] = members;
      await world.advance(random.integer(0, 2 * maxSyncMs + 20));
      await answer(world, first!.close());
      const serves = () => others.some(({ core }) => core !== undefined);
      expect(await world.runUntil(serves, 10_000), `seed ${seed}`).toBe(true);
      for (const member of others) await answer(world, member.close());
    }
  },
);

test('a member stops although a change of the members cannot end', async () => {
  const { disks, members, timers, world } = await startGrowing(1, 50);
  for (const disk of disks.slice(1)) disk.faults = { sync: () => timers.sleep(1e9).then(() => undefined) };
  const beganMs = world.nowMs;
  await answer(world, members[0]!.close());
  expect(world.nowMs - beganMs).toBeLessThan(5_000);
});

test('the scheduler gives out timestamps and ids again after a hand-over whose heir never campaigned', async () => {
  const { members, world } = await startGrowing(1, 5, 'MsgTimeoutNow');
  const [first] = members;
  await world.advance(1_000);
  const before = await answer(world, first!.core!.timestamps.allocate());
  await answer(world, first!.handOver());
  await world.advance(300);
  const after = await answer(world, first!.core!.timestamps.allocate());
  expect(after.physical).toBeGreaterThan(before.physical);
  expect(await answer(world, first!.core!.ids.allocate())).toBeGreaterThan(0);
});
