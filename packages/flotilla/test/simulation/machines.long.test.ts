import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { checkLinearizable, describeVerdict, isPassed, type Model, simulate } from '../../src/entries/test.ts';
import { type Database, defineMachine } from '../../src/index.ts';
import { failureOf, sleep } from './failure.ts';

const till = defineMachine({
  name: 'till',
  groups: 2,
  initial: () => ({ cents: 0 }),
  commands: {
    add: (state, cents: number) => (state.cents += cents),
    addByChance: (state) => (state.cents += Math.random()),
  },
  queries: { cents: (state) => state.cents },
});

const sum: Model<number, number, number> = {
  init: () => 0,
  step: (cents, { input }, output) => [output === undefined || output === cents + input, cents + input],
  partition: ({ key }) => key,
};

test('commands count once and queries are linearizable, while nodes and clients fail', async () => {
  await simulate({ seeds: 3, machines: [till], twice: true }, async (sim) => {
    const untilMs = performance.now() + 8_000;
    const use = (db: Database, id: string, cents: number): Promise<number> => {
      const instance = db.machine(till, id);
      return cents === 0
        ? sim.history.record('query', id, 0, () => instance.query('cents'))
        : sim.history.record('add', id, cents, () => instance.call('add', cents));
    };
    const ids = ['north', 'south', 'east'];
    const shop = async (db: Database): Promise<void> => {
      while (performance.now() < untilMs) {
        for (const id of ids) await use(db, id, Math.floor(Math.random() * 3)).catch(() => {});
        await sleep(Math.random() * 400);
      }
    };
    await Promise.all(['web 1', 'web 2'].map((name) => sim.spawn(name, shop)));
    await sim.heal();
    const auditor = await sim.connect('auditor');
    for (const id of ids) assert.ok((await use(auditor, id, 1)) > 0);
    const verdict = checkLinearizable(sim.history, sum);
    assert.ok(isPassed(verdict), describeVerdict(verdict));
  });
});

test('a command that depends on more than its arguments fails the seed', async () => {
  const error = await failureOf({ seed: 1, faults: [], machines: [till] }, async (sim) => {
    await (await sim.connect('web')).machine(till, 'north').call('addByChance');
    await sleep(30_000);
  });
  expect(error).toMatchObject({ reason: 'machineFaulty', cause: { code: 'FLOTILLA_MACHINE_DIVERGED' } });
  expect(error.timeline[0]?.text).toBe("#1 web: db.machine('till', 'north').call('addByChance')");
});

test('refuses what is no list of definitions', async () => {
  await expect(simulate({ machines: till as never }, () => {})).rejects.toThrow('machines');
});

test('a call takes time to fail while the scheduler is away, so that a loop without a pause ends', async () => {
  let failures = 0;
  await simulate({ seeds: 4, nodes: 1, faults: ['scheduler'], machines: [till] }, async (sim) => {
    while (performance.now() < 6_000) {
      const beganMs = performance.now();
      await using db = await sim.connect('web');
      await db
        .machine(till, 'north')
        .call('add', 1)
        .catch(() => {
          failures += 1;
          assert.ok(performance.now() > beganMs);
        });
      await sleep(200);
    }
  });
  expect(failures).toBeGreaterThan(0);
});
