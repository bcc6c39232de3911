import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import {
  checkLinearizable,
  describeVerdict,
  type FaultName,
  isPassed,
  type Model,
  type Simulation,
  simulate,
} from '../../src/entries/test.ts';
import type { Database } from '../../src/index.ts';
import { failureOf, sleep } from './failure.ts';

const counter: Model<number, null, number> = {
  init: () => 0,
  step: (count, _, output) => [output === undefined || output === count + 1, count + 1],
};

/** Two processes add to one number for some seconds. */
const counting = (add: (db: Database) => Promise<number>) => async (sim: Simulation) => {
  const untilMs = performance.now() + 8_000;
  const count = async (db: Database): Promise<void> => {
    while (performance.now() < untilMs) {
      await sim.history.record('add', '', null, () => add(db)).catch(() => {});
      await sleep(Math.random() * 400);
    }
  };
  await Promise.all(['web 1', 'web 2'].map((name) => sim.spawn(name, count)));
  await sim.heal();
  const last = await sim.connect('last');
  await sim.history.record('add', '', null, () => add(last));
  const verdict = checkLinearizable(sim.history, counter);
  assert.ok(isPassed(verdict), describeVerdict(verdict));
};

const increment = (db: Database) => db.collection<number>('counts').increment('n');

test.each<[FaultName, ...RegExp[]]>([
  ['crash', /fault node \d crashes/, /fault web \d crashes/, /fault web \d starts/],
  ['partition', /a partition cuts node/, /web \d is cut off/],
  ['pause', /node \d is paused/, /web \d is paused/],
  ['loss', /the network drops/, /links of clients break/],
  ['powerCut', /a power cut of every store/],
  ['restart', /node \d has stopped/],
  ['disk', /disk fails/, /stop node \d stops with/],
  ['clock', /wall clock of node/, /wall clock of web/],
  ['scheduler', /the scheduler is away/],
])('a right program passes under the fault %s, which happens', async (fault, ...expected) => {
  const lines: string[] = [];
  await simulate(
    {
      seeds: 3,
      faults: [fault],
      onSeed: ({ timeline }) => lines.push(...timeline.map(({ text, type }) => `${type} ${text}`)),
    },
    counting(increment),
  );
  for (const pattern of expected) expect(lines).toContainEqual(expect.stringMatching(pattern));
});

test('all faults together are deterministic', async () => {
  const faults: FaultName[] = [
    'crash',
    'partition',
    'pause',
    'loss',
    'powerCut',
    'restart',
    'disk',
    'clock',
    'scheduler',
  ];
  await simulate({ seeds: 2, nodes: 5, faults, twice: true }, counting(increment));
});

test('only the faults show that a lock without a fence loses updates', async () => {
  const unfenced = counting(async (db) => {
    const counts = db.collection<number>('counts');
    await using _lock = await db.locks.acquire('n', { ttlMs: 1_000 });
    const next = ((await counts.get('n')) ?? 0) + 1;
    await sleep(500);
    await counts.put('n', next);
    return next;
  });
  await simulate({ seeds: 2, faults: [] }, unfenced);
  const { message } = await failureOf({ seeds: 30, faults: ['pause'] }, unfenced);
  expect(message).toContain('linearizable: violated: no order explains the add');
});

test('no fault happens between heal and disturb', async () => {
  let texts: string[] = [];
  const onSeed = ({ timeline }: { timeline: readonly { text: string }[] }) => {
    texts = timeline.map(({ text }) => text);
    expect(texts[texts.indexOf('the cluster has recovered') + 1]).toBe('calm until here');
    expect(texts.length - texts.indexOf('calm until here')).toBeGreaterThan(2);
  };
  await simulate({ seeds: 4, faults: ['crash', 'pause', 'disk', 'partition'], onSeed }, async (sim) => {
    await sleep(2_000);
    await sim.heal();
    await sleep(20_000);
    sim.note('calm until here');
    sim.disturb();
    await sleep(3_000);
  });
});
