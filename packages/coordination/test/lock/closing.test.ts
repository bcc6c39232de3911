import { createMemoryLogger } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { create, openSession } from '../../src/index.ts';
import { LockWorld } from './lock-world.ts';

/** A program that holds one of everything, each for 30 s. */
async function holdingProgram() {
  const world = await LockWorld.open();
  const { backend, link, runtime: plain } = world.process('program');
  const logger = createMemoryLogger();
  const runtime = { ...plain, logger };
  const coordinator = await create({ backend, runtime });
  const instance = { name: 'web', instanceId: 'web-1', address: '127.0.0.1:1' };
  const registration = await world.run(coordinator.serviceRegistry().register(instance, { check: 'none' }));
  const leadership = await world.run(coordinator.election('cron').campaign('me'));
  const lock = await world.run(coordinator.lock().acquire('seed'));
  const session = await world.run(openSession(coordinator.backend, { ttlMs: 30_000, runtime }));
  const msOf = async (call: Promise<unknown>): Promise<number> => {
    const startMs = world.world.nowMs;
    await world.run(call);
    return world.world.nowMs - startMs;
  };
  const warnings = () => logger.lines.map(({ message }) => message).filter((text) => text.startsWith('Closed without'));
  const ends = [
    (options?: object) => registration.close(options),
    (options?: object) => leadership.resign(options),
    (options?: object) => lock.release(options),
    (options?: object) => session.close(options),
    (options?: object) => coordinator.close(options),
  ];
  return { coordinator, ends, link, lock, msOf, registration, warnings, world };
}

test('closes revoke their leases at once and warn of nothing while the cluster answers', async () => {
  const { ends, msOf, warnings, world } = await holdingProgram();
  for (const end of ends) expect(await msOf(end())).toBeLessThan(20);
  expect([await world.leaseIds(), warnings()]).toEqual([[], []]);
});

test('closes one after another wait for a silent cluster once, and name what they leave', async () => {
  const { ends, link, msOf, warnings } = await holdingProgram();
  link.isCut = true;
  const times: number[] = [];
  for (const end of ends) times.push(await msOf(end()));
  expect(times).toEqual([expect.closeTo(4_000, -3), 0, 0, 0, 0]);
  const names = [
    'the instance "web-1" of the service "web"',
    'the leadership of "cron"',
    'the lock "seed"',
    'the lease ',
  ];
  expect(warnings()).toEqual(names.map((name) => expect.stringContaining(name)));
});

test('a close with a time waits for that long, and the lease is still revoked when the cluster is back', async () => {
  const { ends, link, msOf, world } = await holdingProgram();
  link.isCut = true;
  for (const [at, end] of ends.slice(0, 4).entries()) {
    const timeoutMs = at === 0 ? 6_000 : 300;
    const overMs = (await msOf(end({ timeoutMs }))) - timeoutMs;
    expect(overMs >= 0 && overMs < 20, `${at}: ${overMs} ms`).toBe(true);
  }
  link.isCut = false;
  await world.world.advance(2_500);
  expect(await world.leaseIds()).toEqual([]);
});

test('a close outlasts an election', async () => {
  const { link, lock, warnings, world } = await holdingProgram();
  link.isCut = true;
  const releasing = lock.release();
  await world.world.advance(2_000);
  link.isCut = false;
  await world.run(releasing);
  expect([(await world.leaseIds()).length, warnings()]).toEqual([3, []]);
});

test('a signal ends the wait: a release rejects, and a close resolves', async () => {
  const { coordinator, link, lock, msOf, registration, warnings, world } = await holdingProgram();
  link.isCut = true;
  const signal = AbortSignal.abort();
  await expect(world.run(lock.release({ signal }))).rejects.toMatchObject({ code: 'cancelled' });
  expect([await msOf(registration.close({ signal })), await msOf(coordinator.close({ signal }))]).toEqual([0, 0]);
  expect(warnings()).toEqual(['web-1', 'cron'].map((name) => expect.stringMatching(`${name}.*the caller gave up`)));
});
