import { expect, test } from 'vitest';
import type { CoordinationBackend } from '../../src/backend/coordination-backend.ts';
import { DistributedLock } from '../../src/lock/distributed-lock.ts';
import { LockWorld } from './lock-world.ts';

/** A process whose link keeps the order of writes, and takes 100 ms there and back. */
function processIn(world: LockWorld, label: string) {
  const process = world.process(label);
  process.link.keepsOrder = true;
  process.link.requestMs = 50;
  process.link.answerMs = 50;
  return process;
}

/** Locks that draw the same ids as all others of this function, and whose first request for a place is `lateMs` late. */
function unluckyLocks(world: LockWorld, label: string, lateMs = 0): DistributedLock {
  const { backend: inner, runtime } = processIn(world, label);
  const delays = [lateMs];
  const transact: CoordinationBackend['transact'] = async (...args) => {
    await runtime.timers.sleep(delays.pop() ?? 0);
    return inner.transact(...args);
  };
  const random = Object.create(runtime.random, { integer: { value: (least: number) => least } });
  return new DistributedLock({ backend: { ...inner, transact }, runtime: { ...runtime, random } });
}

test.for(['acquire', 'tryAcquire'] as const)('%s takes the time of one request', async (call) => {
  const world = await LockWorld.open();
  const { link, locks } = processIn(world, 'a');
  const startMs = world.world.nowMs;
  const lock = await world.run(locks[call]('job'));
  expect(world.world.nowMs - startMs).toBe(100);
  expect(lock?.isHeld).toBe(true);
  expect(link.counts()).toEqual({ grantLease: 1, transact: 1 });
  expect(await world.run(processIn(world, 'b').locks.tryAcquire('job'))).toBeUndefined();
  expect(await world.leaseIds()).toHaveLength(1);
});

test('a request for a place that overtakes its grant is repeated', async () => {
  const world = await LockWorld.open();
  const { backend, link, runtime } = processIn(world, 'a');
  const grantLease: CoordinationBackend['grantLease'] = async (...args) => {
    await runtime.timers.sleep(10);
    return backend.grantLease(...args);
  };
  const locks = new DistributedLock({ backend: { ...backend, grantLease }, runtime });
  expect((await world.run(locks.acquire('job'))).isHeld).toBe(true);
  expect(link.calls.map(({ method }) => method)).toEqual(['transact', 'grantLease', 'transact']);
});

test('a place whose grant was not answered does not stand in the way of the next try', async () => {
  const world = await LockWorld.open();
  const { link, locks } = processIn(world, 'a');
  link.answersAreLost = true;
  const trying = locks.tryAcquire('job');
  await world.world.advance(200);
  expect(await world.keys()).toHaveLength(1);
  link.answersAreLost = false;
  expect((await world.run(trying))?.isHeld).toBe(true);
  expect(await world.keys()).toHaveLength(1);
  expect(await world.leaseIds()).toHaveLength(1);
});

test('a caller that gives up before the first answer leaves nothing behind', async () => {
  const world = await LockWorld.open();
  const acquiring = processIn(world, 'a').locks.acquire('job', { timeoutMs: 70 });
  await expect(world.run(acquiring)).rejects.toMatchObject({ code: 'timeout' });
  expect(await world.keys()).toEqual([]);
  expect(await world.leaseIds()).toEqual([]);
});

test("a client that draws another's id leaves no key on the other's lease", async () => {
  const world = await LockWorld.open();
  const [first, second] = await world.run(
    Promise.all([unluckyLocks(world, 'a').acquire('one'), unluckyLocks(world, 'b').acquire('two')]),
  );
  await world.run(second.release());
  expect(await world.keys()).toEqual([expect.stringContaining('/one/')]);
  expect(first.isHeld).toBe(true);
});

test.for([0, 10])('two clients that draw the same id for one lock exclude each other (%i ms late)', async (lateMs) => {
  const world = await LockWorld.open();
  const holders: string[] = [];
  const hold = (label: string, ms: number) =>
    unluckyLocks(world, label, ms).withLock('job', async () => {
      holders.push(label);
      await world.process('clock').runtime.timers.sleep(1_000);
      holders.push(label);
    });
  await world.run(Promise.all([hold('a', lateMs), hold('b', 0)]));
  expect(holders.join('')).toMatch(/^(aabb|bbaa)$/);
  expect(await world.keys()).toEqual([]);
});
