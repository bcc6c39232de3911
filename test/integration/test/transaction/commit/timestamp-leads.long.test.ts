// Calendar times while timestamps are ahead of the clock: after restores, and after a clock that was ahead has been set right.
import { MemoryDisk, MemoryEngine } from '@flotilla/engine';
import { physicalPartOf, timestampIn } from '@flotilla/protocol';
import { noAncestry, SchedulerCore, timestampAfterLoss } from '@flotilla/scheduler';
import { TestCluster } from '@flotilla/test-harness';
import { createTransactionClient } from '@flotilla/transaction';
import { describe, expect, test } from 'vitest';

const minuteMs = 60_000;
const monthMs = 30 * 86_400_000;

/** A cluster whose timestamps come from a real scheduler, and a client whose own clock is a day behind. */
async function start() {
  const cluster = await TestCluster.start(1);
  const runtime = cluster.world.createRuntime('oracle');
  const open = () =>
    cluster.run(SchedulerCore.open({ engine: new MemoryEngine(new MemoryDisk()), runtime, looksAfterRegions: false }));
  await cluster.sleep(2);
  let core = await open();
  Object.assign(cluster.scheduler, { allocateTimestamps: (count: number) => core.timestamps.allocate(count) });
  const own = cluster.world.createRuntime('client');
  own.clock.jumpWall(-86_400_000);
  const options = cluster.transactionClientOptions('client', { runtime: own });
  options.schedulerClient.getLeadHistory = async () => core.timestamps.leadHistory;
  const db = createTransactionClient({ ...options, encoding: 'text' });
  const now = () => Math.floor(cluster.clock.clock.wallMs());
  const physicalMs = async () => physicalPartOf(timestampIn(await cluster.run(core.timestamps.allocate())));
  const queue = db.queue<string>('mails');
  const runs: [string, number][] = [];
  return {
    ...{ cluster, db, now, queue, runs, clock: runtime.clock },
    run: <Result>(call: PromiseLike<Result>) => cluster.run(Promise.resolve(call)),
    work: () => queue.work(({ value }) => void runs.push([value, now()])),
    leadMs: async () => (await physicalMs()) - now(),
    /** The same data under a new scheduler. */
    async restore() {
      const last = { timestampMs: await physicalMs(), atMs: now() };
      const successor = await open();
      await cluster.run(successor.inherit(timestampAfterLoss(last, now()), noAncestry));
      core = successor;
      cluster.scheduler.gcSafePoint = await physicalMs();
    },
    async beAhead(byMs: number, during: () => Promise<unknown> = async () => {}) {
      runtime.clock.jumpWall(byMs);
      await physicalMs();
      await during();
      await cluster.sleep(3_000);
      await physicalMs();
      runtime.clock.jumpWall(-byMs);
    },
    async [Symbol.asyncDispose]() {
      await cluster.run(db.close());
      await cluster[Symbol.asyncDispose]();
    },
  };
}

type Stage = Awaited<ReturnType<typeof start>>;

const leaps: [string, (stage: Stage) => Promise<void>][] = [
  ['a restore', (stage) => stage.restore()],
  ['a clock that was a month ahead', (stage) => stage.beAhead(monthMs)],
];

/** Exactly these jobs have run, each within a second after its time. */
function expectRuns({ runs }: Stage, expected: readonly (readonly [string, number])[]): void {
  const onTime = runs.map(([name, atMs], at) => {
    const dueMs = expected[at]?.[1] ?? 0;
    return [name, atMs >= dueMs && atMs < dueMs + 1_000 ? dueMs : atMs];
  });
  expect(onTime).toEqual(expected);
}

describe.each(leaps)('after %s', (_, leap) => {
  test('earlier and new jobs run at their times, and are shown with them', async () => {
    await using stage = await start();
    const { cluster, now, queue, run } = stage;
    const began = now();
    await run(queue.add('old date', { id: 'old date', at: new Date(began + 50_000) }));
    await run(queue.add('old delay', { id: 'old delay', delayMs: 30_000 }));
    await leap(stage);
    const middle = now();
    await run(queue.add('date', { id: 'date', at: new Date(began + 90_000) }));
    await run(queue.add('delay', { id: 'delay', delayMs: 40_000 }));
    await run(queue.add('ready', { id: 'ready' }));
    await stage.restore();
    await cluster.sleep(2_000);
    const expected = [
      ['ready', now()],
      ['old delay', began + 30_000],
      ['delay', middle + 40_000],
      ['old date', began + 50_000],
      ['date', began + 90_000],
    ] as const;
    const survey = await run(queue.survey());
    expect(survey).toMatchObject({ waiting: 1, delayed: 4 });
    expect(survey.oldestWaitingMs).toBeCloseTo(2_000, -3);
    expect((await run(queue.list({ state: 'waiting' }))).map(({ id }) => id)).toEqual(['ready']);
    expect(await run(queue.list({ state: 'delayed' }))).toHaveLength(4);
    for (const [id, dueMs] of expected.slice(1)) {
      const job = await run(queue.get(id));
      expect([job?.state, Number(job?.dueAt)]).toEqual(['delayed', expect.closeTo(dueMs, -3)]);
      expect(Number(job?.since)).toBeCloseTo(id.startsWith('old') ? began : middle, -3);
    }
    stage.work();
    await cluster.sleep(1_000);
    expect(await run(queue.counts())).toEqual({ waiting: 0, delayed: 4, active: 0, failed: 0 });
    await cluster.sleep(90_000);
    expectRuns(stage, expected);
    expect(Number((await run(queue.get('date')))?.since)).toBeCloseTo(began + 90_000, -3);
  });

  test('earlier and new schedules add their jobs at their times', async () => {
    await using stage = await start();
    const { cluster, now, queue, run } = stage;
    const at = Math.ceil(now() / 1_000) * 1_000 + 20_000;
    const daily = (ms: number) => ({
      cron: `${new Date(ms).toISOString().slice(11, 19).split(':').reverse().join(' ')} * * *`,
    });
    await run(queue.schedule('old', daily(at), 'old'));
    await leap(stage);
    await run(queue.schedule('new', daily(at + 5_000), 'new'));
    stage.work();
    await cluster.sleep(30_000);
    expectRuns(stage, [
      ['old', at],
      ['new', at + 5_000],
    ]);
  });

  test('reads of the past give their moment, at once and when the lead has shrunk', async () => {
    await using stage = await start();
    const { cluster, db, now, run } = stage;
    const items = db.collection<number>('items');
    await leap(stage);
    const moments: number[] = [];
    for (const pauseMs of [0, 73_000, 600_000]) {
      await cluster.sleep(pauseMs);
      await run(items.put('n', moments.length));
      await run(items.put('brief', moments.length, { ttlMs: 1_000 }));
      moments.push(now());
      await cluster.sleep(2);
      await run(items.put('n', -1));
      await cluster.sleep(1_500);
      for (const [n, at] of moments.entries()) {
        const read = async (options: object, key: string) => (await db.snapshot(options)).in(items).get(key);
        expect([await run(read({ at }, 'n')), await run(read({ at }, 'brief'))]).toEqual([n, n]);
        expect(await run(read({ at: at + 1_200 }, 'brief'))).toBeUndefined();
        expect(await run(read({ agoMs: now() - at }, 'n'))).toBe(n);
        expect(await run(read({ at: `${(now() - at) / 1_000}s` }, 'n'))).toBe(n);
      }
    }
    await expect(run(db.snapshot({ at: now() + 5_000 }))).rejects.toMatchObject({ code: 'invalidArgument' });
  });
});

test('the leads of restores in a row do not add up, and a refusal names the time of the last', async () => {
  await using stage = await start();
  const leads: number[] = [];
  for (let count = 0; count < 6; count += 1) {
    await stage.restore();
    leads.push(Math.round((await stage.leadMs()) / 1_000));
  }
  expect(leads).toEqual([60, 70, 70, 70, 70, 70]);
  const earliest = `the earliest time that can be read is ${new Date(stage.now()).toISOString().slice(0, 19)}`;
  await expect(stage.run(stage.db.snapshot({ at: stage.now() - 2_000 }))).rejects.toThrow(earliest);
});

test('a read of the seconds in which the clock was ahead is refused, and the time before them is read', async () => {
  await using stage = await start();
  const { cluster, db, now, run } = stage;
  const items = db.collection<number>('items');
  await run(items.put('n', 1));
  const before = now();
  await cluster.sleep(100);
  await stage.beAhead(10 * minuteMs, () => run(items.put('n', 2)));
  expect(await run((await run(db.snapshot({ at: before }))).in(items).get('n'))).toBe(1);
  for (const options of [{ at: before + 2_000 }, { agoMs: 1_000 }]) {
    const refusal = { code: 'snapshotExpired', message: expect.stringContaining('clock was wrong between') };
    await expect(run(db.snapshot(options))).rejects.toMatchObject(refusal);
  }
});

test('what was planned while the clock was a month ahead does not wait for a month', async () => {
  await using stage = await start();
  const { cluster, now, queue, run, runs } = stage;
  await run(queue.schedule('often', { cron: '*/10 * * * * *' }, 'often'));
  stage.work();
  const began = now();
  await stage.beAhead(monthMs, async () => {
    await run(queue.add('delay', { id: 'delay', delayMs: 20_000 }));
    await cluster.sleep(11_000);
  });
  expect(Number((await run(queue.get('delay')))?.dueAt) - began).toBeLessThan(22_000);
  runs.length = 0;
  await cluster.sleep(40_000);
  expect(runs.filter(([name]) => name === 'delay')).toHaveLength(1);
  expect(runs.filter(([name]) => name === 'often')).toHaveLength(4);
});

test('a date that was given while the clock was a month behind is kept once the clock is right', async () => {
  await using stage = await start();
  const { clock, cluster, now, queue, run } = stage;
  await stage.leadMs();
  clock.jumpWall(-monthMs);
  const at = now() + 2 * minuteMs;
  await run(queue.add('date', { at: new Date(at) }));
  clock.jumpWall(monthMs);
  stage.work();
  await cluster.sleep(2 * minuteMs + 2_000);
  expectRuns(stage, [['date', at]]);
});

test('a job that replaces a running one keeps its date across a restore', async () => {
  await using stage = await start();
  const { cluster, now, queue, run } = stage;
  await run(queue.add('first', { id: 'row' }));
  let end = (): void => {};
  const ended = new Promise<void>((resolve) => {
    end = resolve;
  });
  const first = queue.work(() => ended);
  await cluster.sleep(500);
  const at = now() + 30_000;
  await run(queue.add('second', { id: 'row', ifExists: 'replace', at: new Date(at) }));
  await stage.restore();
  end();
  await run(first.close());
  stage.work();
  await cluster.sleep(32_000);
  expectRuns(stage, [['second', at]]);
});
