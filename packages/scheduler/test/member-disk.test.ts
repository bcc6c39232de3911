import { SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { answer } from './fixtures.ts';
import { openThreeMembers } from './simulated-members.ts';

/** Three members without nodes, of which the first leads, under steady requests for timestamps. */
async function startMembers() {
  const world = new SimulatedWorld(3);
  const { timers } = world.createRuntime('world');
  const sick = new Set<number>();
  const starved = new Set<number>();
  const { disks, engines, members } = await openThreeMembers(world, {
    travel: () => timers.sleep(1),
    afterEach: () => world.advance(500),
    isDiskSick: (at) => sick.has(at),
    isStarved: (at) => starved.has(at),
  });
  await world.runUntil(() => members[0]?.describeMembers().every(({ isVoter }) => isVoter) === true, 10_000);
  const leader = (): number => members.findIndex(({ core }) => core !== undefined);
  timers.every(100, () => members[leader()]?.core?.timestamps.allocate().catch(() => {}));
  const slow = (at: number, ms: number): void => {
    disks[at]!.faults = { sync: () => timers.sleep(ms).then(() => undefined) };
  };
  expect(leader()).toBe(0);
  return { engines, leader, members, sick, slow, starved, timers, world };
}

const forEver = 1e9;

test.each([forEver, 3_000, 800])('a leader whose syncs take %d ms hands over within 3 s', async (ms) => {
  const { leader, members, slow, world } = await startMembers();
  slow(0, ms);
  await world.advance(3_000);
  expect(leader()).toBeGreaterThan(0);
  await answer(world, members[leader()]!.core!.timestamps.allocate());
});

test.each([forEver, 1_500, 400])('the leader stays when all syncs take %d ms', async (ms) => {
  const { leader, slow, world } = await startMembers();
  for (const at of [0, 1, 2]) slow(at, ms);
  expect(await world.runUntil(() => leader() !== 0, 8_000)).toBe(false);
});

test('the leader stays when the other disks begin to hang just after its own', async () => {
  const { leader, members, slow, world } = await startMembers();
  slow(0, forEver);
  await world.runUntil(() => Number.isFinite(members[0]?.diskWork?.oldest), 1_000);
  await world.advance(50);
  for (const at of [1, 2]) slow(at, forEver);
  expect(await world.runUntil(() => leader() !== 0, 4_000)).toBe(false);
});

test('a member whose node is sick hands over, unless the others are no majority', async () => {
  const { leader, sick, slow, world } = await startMembers();
  sick.add(0);
  await world.advance(500);
  const heir = leader();
  expect(heir).toBeGreaterThan(0);
  slow(0, forEver);
  await world.advance(2_000);
  sick.add(heir);
  expect(await world.runUntil(() => leader() !== heir, 3_000)).toBe(false);
});

test('the leader tells for how long a follower has stored nothing', async () => {
  const { members, slow, world } = await startMembers();
  slow(2, forEver);
  await world.advance(3_000);
  const behind = members[0]!.describeMembers().map(({ behindMs = 0 }) => behindMs > 2_000);
  expect(behind).toEqual([false, false, true]);
});

test('an heir serves after one read of its database, however long a busy process takes for each', async () => {
  const { engines, leader, members, timers, world } = await startMembers();
  const readMs = 100;
  for (const engine of engines) {
    const [get, scan, iterate] = [engine.get.bind(engine), engine.scan.bind(engine), engine.iterate.bind(engine)];
    engine.get = (...args) => timers.sleep(readMs).then(() => get(...args));
    engine.scan = (...args) => timers.sleep(readMs).then(() => scan(...args));
    engine.iterate = async function* (...args) {
      await timers.sleep(readMs);
      yield* iterate(...args);
    };
  }
  const beganMs = world.nowMs;
  await answer(world, members[0]!.handOver());
  await answer(world, Promise.all(members.map((member) => member.whenLeaderChanged())));
  expect(leader()).toBeGreaterThan(0);
  await answer(world, members[leader()]!.core!.timestamps.allocate());
  expect(world.nowMs - beganMs).toBeLessThan(1.5 * readMs);
});

test('a member whose node is starved of CPU time hands over', async () => {
  const { leader, starved, world } = await startMembers();
  starved.add(0);
  await world.advance(500);
  expect(leader()).toBeGreaterThan(0);
});
