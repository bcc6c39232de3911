import { AsyncLocalStorage } from 'node:async_hooks';
import { once } from 'node:events';
import { setInterval as every, setTimeout as wait } from 'node:timers/promises';
import { promisify } from 'node:util';
import { expect, onTestFinished, test, vi } from 'vitest';
import { simulate } from '../../src/entries/test.ts';
import { sleep } from './failure.ts';

const calm = { seed: 1, nodes: 1, faults: [] } as const;

test('all timers wait in virtual time, and all clocks show it', async () => {
  await simulate(calm, async () => {
    const waits = [
      () => sleep(2_000),
      () => wait(2_000),
      () => promisify(setTimeout)(2_000),
      () => once(AbortSignal.timeout(2_000), 'abort'),
      () => every(2_000)[Symbol.asyncIterator]().next(),
    ];
    for (const waiting of waits) {
      const [wallMs, monotonicMs] = [Date.now(), performance.now()];
      await waiting();
      expect(Date.now() - wallMs).toBe(2_000);
      expect(performance.now() - monotonicMs).toBeCloseTo(2_000);
    }
    expect(new Date().toISOString()).toMatch(/^2026-01-01T00:00:1/);
    expect(new (class extends Date {})().getTime()).toBe(Date.now());
    expect(new Date(5)).toMatchObject({ constructor: Date });
    expect(Temporal.Now.instant().epochMilliseconds).toBe(Date.now());
    expect(Temporal.Now.plainDateISO('America/New_York').toString()).toBe('2025-12-31');
    const untilMs = Date.now() + 3;
    while (Date.now() < untilMs) await new Promise(setImmediate);
  });
});

test("timers can be cleared, refreshed and aborted, and keep their caller's context", async () => {
  await simulate(calm, async () => {
    const fired: unknown[] = [];
    const request = new AsyncLocalStorage<string>();
    clearTimeout(setTimeout(() => fired.push('cleared'), 10));
    clearTimeout(Number(setTimeout(() => fired.push('cleared by number'), 10)));
    clearImmediate(setImmediate(() => fired.push('immediate')));
    const interval = setInterval((text) => fired.push(text), 40, 'tick').unref();
    const refreshed = request.run('refreshed', () => setTimeout(() => fired.push(request.getStore()), 60));
    await sleep(50);
    refreshed.refresh();
    await sleep(50);
    clearInterval(interval);
    await expect(wait(500, 0, { signal: AbortSignal.timeout(100) })).rejects.toMatchObject({ name: 'AbortError' });
    expect(fired).toEqual(['tick', 'tick', 'refreshed']);
  });
});

test('Math.random follows the seed, also in simulations that run at once', async () => {
  const draw = async (seed: number): Promise<number[]> => {
    const drawn: number[] = [];
    await simulate({ ...calm, seed }, async () => {
      for (let round = 0; round < 3; round++) await sleep(500).then(() => drawn.push(Math.random()));
    });
    return drawn;
  };
  const [first, other, again] = await Promise.all([draw(1), draw(2), draw(1)]);
  expect(again).toEqual(first);
  expect(new Set([...first, ...other]).size).toBe(6);
});

test('other code keeps the real globals meanwhile, and the end restores them and stops the program', async () => {
  const globals = () => [setTimeout, Date, Date.now, Date.prototype.constructor, Math.random, performance.now, wait];
  const before = globals();
  const [started, looked] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  let ticks = 0;
  const realMs = Date.now();
  const simulating = simulate({ ...calm, maxVirtualMs: 1e12 }, async () => {
    setInterval(() => ticks++, 1);
    started.resolve();
    await looked.promise;
  });
  await started.promise;
  expect(Date.now()).toBeGreaterThanOrEqual(realMs);
  await sleep(1);
  looked.resolve();
  await simulating;
  const ticksAtEnd = ticks;
  await sleep(5);
  expect(ticks).toBe(ticksAtEnd);
  for (const [at, restored] of globals().entries()) expect(restored).toBe(before[at]);
});

test('expiry and delayed jobs follow the same time, also under fake timers', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  await simulate(calm, async (sim) => {
    const db = await sim.connect('web');
    const [sessions, mails] = [db.collection('sessions'), db.queue('mails')];
    await sessions.put('s', 1, { ttlMs: 20_000 });
    const dueMs = Date.now() + 15_000;
    await mails.add('hello', { at: new Date(dueMs) });
    const ranMs = await new Promise<number>((resolve) => mails.work(() => resolve(Date.now())));
    expect(ranMs - dueMs).toBeGreaterThanOrEqual(0);
    expect(ranMs - dueMs).toBeLessThan(1_000);
    expect(await sessions.get('s')).toBe(1);
    await sleep(5_100);
    expect(await sessions.get('s')).toBeUndefined();
  });
});
