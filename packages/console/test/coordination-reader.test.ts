import { hostname } from 'node:os';
import { create, prefixRange } from '@flotilla/coordination';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { expect, onTestFinished, test } from 'vitest';
import { readConfigHistory } from '../src/coordination/config-reader.ts';
import { readCoordination } from '../src/coordination/coordination-reader.ts';

const runtime = createSystemRuntime({ logger: silentLogger });

test('tells who holds what since when, who waits, and what is configured', async () => {
  const coordinator = await create({ runtime });
  onTestFinished(() => coordinator.close());
  const beganMs = runtime.clock.wallMs();
  const locks = coordinator.lock();
  await locks.acquire('nightly/report', { owner: 'one' });
  const waiting = locks.acquire('nightly/report', { owner: 'two' }).catch(() => {});
  await locks.acquireReadLock('catalog', { owner: 'reader 1' });
  await locks.acquireReadLock('catalog');
  await coordinator.election('primary').campaign('mailer');
  await coordinator.serviceRegistry().register({ name: 'cart', instanceId: 'cart-1', address: '10.0.0.1:80' });
  const config = coordinator.configCenter();
  await config.set('limits', 'a\nb', { author: 'ada' });
  await config.set('limits', 'a\nc');
  let found = await readCoordination(coordinator, runtime.clock.wallMs());
  while (found.lines.every(({ waiting }) => waiting.length === 0)) {
    found = await readCoordination(coordinator, runtime.clock.wallMs());
  }
  const ownersOf = (places: readonly { readonly owner: string }[]) => places.map(({ owner }) => owner);
  expect(found.lines.map((line) => [line.kind, line.name, ownersOf(line.holders), ownersOf(line.waiting)])).toEqual([
    ['lock', 'catalog', ['reader 1', `${hostname()}:${process.pid}`], []],
    ['lock', 'nightly/report', ['one'], ['two']],
    ['election', 'primary', ['mailer'], []],
  ]);
  for (const { sinceMs } of found.lines.flatMap(({ holders }) => holders)) {
    expect(sinceMs).toBeGreaterThanOrEqual(beganMs);
    expect(sinceMs).toBeLessThanOrEqual(runtime.clock.wallMs());
  }
  expect(found.services).toMatchObject([{ name: 'cart', instances: [{ id: 'cart-1', health: 'healthy' }] }]);
  expect(found.config).toMatchObject([{ key: 'limits', value: 'a\nc' }]);
  expect(found).toMatchObject({ serviceCount: 1, configCount: 1, hasMorePlaces: false });
  expect(found.leases.length).toBe(found.leaseCount);
  const { versions } = await readConfigHistory(coordinator, 'limits');
  expect(versions.map(({ author, changes }) => [author, changes.map(({ type, line }) => `${type} ${line}`)])).toEqual([
    ['', ['same a', 'removed b', 'added c']],
    ['ada', ['added a', 'added b']],
  ]);
  await coordinator.close();
  await waiting;
});

test('names the holders of locks and the leaders of elections by their programs', async () => {
  await using coordinator = await create({
    runtime: createSystemRuntime({ logger: silentLogger, clientName: 'billing' }),
  });
  await coordinator.lock().acquire('report');
  const leadership = await coordinator.election('primary').campaign('10.0.0.1:80');
  const program = `billing (${hostname()}:${process.pid})`;
  const holders = async () => (await readCoordination(coordinator, 0)).lines.flatMap((line) => line.holders);
  await expect.poll(holders).toMatchObject([{ owner: program }, { owner: '10.0.0.1:80', program }]);
  await leadership.resign();
  expect((await coordinator.backend.range(prefixRange(Buffer.from('/elections')))).kvs).toEqual([]);
});
