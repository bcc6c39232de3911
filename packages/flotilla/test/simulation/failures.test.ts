import { randomUUID } from 'node:crypto';
import { expect, test } from 'vitest';
import { type Simulation, simulate } from '../../src/entries/test.ts';
import type { Database } from '../../src/index.ts';
import { failureOf, sleep } from './failure.ts';

const calm = { seed: 1, nodes: 1, faults: [] } as const;

test('the first seed that fails is named with its cause and timeline, and repeats exactly', async () => {
  const cause = new Error('the planted bug');
  const program = async (sim: Simulation): Promise<void> => {
    const db = await sim.connect('web 1');
    await db.collection('ships').put('a', { masts: 3 });
    await db.locks.withLock('dock', () => sleep(3_000)).catch(() => {});
    if (sim.seed === 2) throw cause;
  };
  const passed: number[] = [];
  const error = await failureOf({ seeds: 5, onSeed: ({ seed }) => passed.push(seed) }, program);
  expect(passed).toEqual([1]);
  expect(error).toMatchObject({ seed: 2, reason: 'threw', cause });
  expect(error.message).toMatch(/^seed 2 has failed: the planted bug\n\nRepeat it with \{ seed: 2 \}/);
  expect(error.timeline[0]).toEqual({
    atMs: 0,
    type: 'call',
    text: "#1 web 1: db.collection('ships').put('a', { masts: 3 })",
  });
  expect(error.timeline.map(({ text }) => text).join()).toContain("web 1: db.locks.withLock('dock'");
  expect(error.timeline.map(({ type }) => type)).toContain('fault');
  expect((await failureOf({ seeds: 5, seed: 2 }, program)).timeline).toEqual(error.timeline);
});

test('a program that hangs fails, and the timeline has the call that it waits for', async () => {
  const error = await failureOf({ ...calm, maxVirtualMs: 2_000 }, async (sim) => {
    await (await sim.connect('holder')).locks.acquire('dock');
    await (await sim.connect('waiter')).locks.acquire('dock');
  });
  expect(error.reason).toBe('timeout');
  expect(error.timeline.at(-2)?.text).toBe("#2 waiter: db.locks.acquire('dock')");
  expect(error.timeline.at(-1)?.atMs).toBe(2_000);
});

test.each<[string, (sim: Simulation, fail: () => never) => unknown]>([
  ['a timer', (_, fail) => setTimeout(fail, 10)],
  ['a process that nobody awaits', (sim, fail) => sim.spawn('worker', fail)],
])('an error of %s fails the seed', async (_, start) => {
  const cause = new Error('the planted bug');
  const error = await failureOf(calm, async (sim) => {
    start(sim, () => {
      throw cause;
    });
    await sleep(100);
  });
  expect(error.cause).toBe(cause);
});

test('twice finds what does not follow the seed, also inside a transaction', async () => {
  const twice = { ...calm, twice: true };
  const writing = (value: () => string) => async (sim: Simulation) => {
    await (await sim.connect('web')).transaction(async (tx) => tx.put('a', value()));
  };
  await simulate(
    twice,
    writing(() => `${Math.random()} ${Date.now()}`),
  );
  expect(await failureOf(twice, writing(randomUUID))).toMatchObject({ seed: 1, reason: 'notDeterministic' });
  let runs = 0;
  const { message } = await failureOf(twice, (sim) => sim.note(`run ${++runs}`));
  expect(message).toMatch(/not deterministic: the first run has\n.*run 1\nwhere the second has\n.*run 2\n/);
});

test('a signal ends it, and a database refuses calls afterwards', async () => {
  const stop = new AbortController();
  let db: Database | undefined;
  const simulating = simulate({ ...calm, signal: stop.signal }, async (sim) => {
    db = await sim.connect('web');
    stop.abort('enough');
    await new Promise(() => {});
  });
  await expect(simulating).rejects.toBe('enough');
  expect(() => db?.get('a')).toThrow('the simulation of this database has ended');
  await db?.close();
});

test.each([
  [{ seeds: 0 }, 'seeds must be a whole number of at least 1; got 0'],
  [{ seed: Number.NaN }, 'seed must be a whole number; got NaN'],
  [{ nodes: 2.5 }, 'nodes must be a whole number from 1 to 9'],
  [{ faults: ['crashes'] }, 'faults must be a list out of crash, partition, pause'],
  [{ maxVirtualMs: Infinity }, 'maxVirtualMs must be a finite number'],
  [{ seedz: 1 }, 'seedz'],
  [() => {}, 'Write simulate({}, program)'],
])('refuses the options %o', async (options, message) => {
  await expect(simulate(options as never, () => {})).rejects.toThrow(message);
});
