import { SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { openThreeMembers } from './simulated-members.ts';

test('the leading member stays while each turn of its thread takes 0.7 s', async () => {
  const world = new SimulatedWorld(3);
  const { timers } = world.createRuntime('world');
  const { members, runtimes } = await openThreeMembers(world, {
    travel: () => timers.sleep(1),
    afterEach: () => world.advance(500),
  });
  await world.runUntil(() => members[0]?.describeMembers().every(({ isVoter }) => isVoter) === true, 10_000);
  await world.advance(2_000);
  for (let turn = 0; turn < 30; turn += 1) {
    runtimes[0]!.pause();
    await world.advance(700);
    runtimes[0]!.resume();
    await world.advance(10);
    expect(members.map(({ core }) => core !== undefined)).toEqual([true, false, false]);
  }
});
