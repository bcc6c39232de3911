// A call waits only for what it needs. Each test makes far more stuck calls than any limit, and then calls that need nothing blocked.
import { createRawClient, type StoreChannels } from '@flotilla/client';
import { collectionPrefix, prefixEnd } from '@flotilla/region';
import { TestCluster, type TestNode } from '@flotilla/test-harness';
import { clusterKeyOf, createTransactionClient } from '@flotilla/transaction';
import { expect, onTestFinished, test } from 'vitest';
import { intercepting } from '../faulty-channels.ts';

/** Admission needs a quarter of a second to tell stuck requests from slow ones. */
const soonMs = 600;
const patient = { timeoutMs: 30_000 };
const bytes = (text: string) => Buffer.from(text);

/** The collection `bad` and the raw keys from `x` on have regions of their own, on the first node and the last. All else is on the second. */
async function start(callsAtOnce: number, through?: (channels: StoreChannels) => StoreChannels) {
  const cluster = await TestCluster.start(3, { config: { tickIntervalMs: 100, regionHeartbeatIntervalMs: 500 } });
  const [first, second, last] = cluster.nodes as [TestNode, TestNode, TestNode];
  onTestFinished(() => {
    cluster.scheduler.available = true;
    for (const node of cluster.nodes) cluster.resume(node);
    return cluster.close();
  });
  const badStarts = [clusterKeyOf(collectionPrefix('bad')), bytes('rx')];
  const goodStarts = [bytes(''), clusterKeyOf(prefixEnd(collectionPrefix('bad'))), bytes('ry')];
  for (const key of [...badStarts, ...goodStarts.slice(1)]) await cluster.orders.split(key);
  const options = cluster.transactionClientOptions('client', { routing: { callsAtOnce }, through });
  for (const key of [...badStarts, ...goodStarts]) {
    const id = (await options.schedulerClient.getRegion(key))?.region.id as number;
    const isBad = badStarts.includes(key);
    await cluster.orders.transferLeader(id, isBad ? first : second);
    for (const node of isBad ? [second] : [first, last]) await cluster.orders.removePeer(id, node);
  }
  const db = createTransactionClient(options);
  const raw = createRawClient({ ...options, config: options.routing ?? {} });
  const [bad, good] = [db.collection<number>('bad'), db.collection<number>('good')];
  for (const key of ['k', 'other']) await cluster.run(Promise.all([bad.put(key, 0), good.put(key, 0)]));
  await cluster.run(Promise.all([raw.put(bytes('a'), bytes('0')), raw.put(bytes('x'), bytes('0'))]));
  return { bad, cluster, db, first, good, last, raw };
}

type Setup = Awaited<ReturnType<typeof start>>;
type Call = (setup: Setup, n: number) => Promise<unknown>;

const stuckCalls = {
  put: ({ bad }, n) => bad.put('k', n, patient),
  increment: ({ bad }) => bad.increment('k', 1, patient),
  update: ({ bad }) => bad.update('k', (count = 0) => count + 1, patient),
  batch: ({ bad }, n) => bad.batch([{ type: 'put', key: 'k', value: n }], patient),
  'blind transaction': ({ bad, db }, n) => db.transaction(async (tx) => tx.in(bad).put('k', n), patient),
  getForUpdate: ({ bad, db }) => db.transaction((tx) => tx.in(bad).getForUpdate('k'), patient),
  get: ({ bad }) => bad.get('k', patient),
  count: ({ bad }) => bad.count({}, patient),
  'raw put': ({ raw }) => raw.put(bytes('x'), bytes('1'), patient),
  'raw get': ({ raw }) => raw.get(bytes('x'), patient),
} satisfies Record<string, Call>;

type Kind = keyof typeof stuckCalls;

const withoutScheduler = ({ good, raw }: Setup) => [
  good.get('k'),
  raw.get(bytes('a')),
  raw.put(bytes('b'), bytes('1')),
];

const elsewhere = (setup: Setup) => {
  const { db, good } = setup;
  return [
    ...withoutScheduler(setup),
    good.put('put', 1),
    good.update('updated', () => 1),
    good.count(),
    db.transaction(async (tx) => tx.in(good).put('copy', (await tx.in(good).get('k')) ?? 0)),
    db.snapshot().then((view) => view.in(good).get('k')),
    db.queue<number>('jobs').add(1),
  ];
};

/** Makes the stuck calls, and returns their outcomes so far. */
function pileUp(setup: Setup, kind: Kind, count: number): string[] {
  const outcomes: string[] = [];
  for (let n = 0; n < count; n += 1) {
    stuckCalls[kind](setup, n).then(
      () => outcomes.push('done'),
      (error: { readonly code: string }) => outcomes.push(error.code),
    );
  }
  return outcomes;
}

/** The calls have to end soon, right behind the stuck calls and when those have waited for a while. */
async function expectServed({ cluster }: Setup, calls: () => Promise<unknown>[]): Promise<void> {
  await cluster.run(Promise.all(calls()), soonMs);
  await cluster.sleep(1_200);
  await cluster.run(Promise.all(calls()), soonMs);
}

/** Channels that count their requests. */
function counting() {
  const counts = { requests: 0, underWay: 0, mostUnderWay: 0 };
  const through = intercepting('', (send) => {
    counts.requests += 1;
    counts.underWay += 1;
    counts.mostUnderWay = Math.max(counts.mostUnderWay, counts.underWay);
    return send().finally(() => (counts.underWay -= 1));
  });
  return { counts, through };
}

const writes = ['put', 'increment', 'update', 'batch', 'blind transaction', 'getForUpdate'] as const;

test.for(writes)('a locked key delays no other key, nor its holder: %s', async (kind) => {
  const setup = await start(4);
  const { bad, cluster, db } = setup;
  const holder = await cluster.run(db.begin());
  await cluster.run(holder.in(bad).getForUpdate('k'));
  const outcomes = pileUp(setup, kind, 150);
  const inSameRegion = () => [bad.put('other', 1), bad.increment('count'), bad.get('k'), holder.in(bad).get('other')];
  await expectServed(setup, () => [...elsewhere(setup), ...inSameRegion()]);
  expect(outcomes).toEqual([]);
  await cluster.run(holder.commit(), soonMs);
  await cluster.poll('the end of the stuck calls', () => outcomes.length === 150);
  expect(new Set(outcomes)).toEqual(new Set(['done']));
});

const outages = {
  'is down': ({ cluster, first }) => cluster.crash(first),
  hangs: ({ cluster, first }) => cluster.pause(first),
  'has lost its majority': ({ cluster, last }) => cluster.pause(last),
} satisfies Record<string, (setup: Setup) => void>;

const outageCases = (Object.keys(outages) as (keyof typeof outages)[]).flatMap((outage) =>
  (['put', 'batch', 'getForUpdate', 'get', 'count', 'raw put', 'raw get'] as const).map((kind) => ({ outage, kind })),
);

test.for(outageCases)('a leader that $outage delays no other region: $kind', async ({ kind, outage }) => {
  const setup = await start(4);
  outages[outage](setup);
  const outcomes = pileUp(setup, kind, 150);
  await expectServed(setup, () => elsewhere(setup));
  expect(outcomes).not.toContain('done');
});

test.for(['put', 'get', 'blind transaction'] as const)('nearby reads go on without a majority: %s', async (kind) => {
  const setup = await start(4);
  const { bad, cluster, last } = setup;
  const read = () => [bad.get('other', { maxStaleMs: 20_000 })];
  await expectServed(setup, read);
  cluster.pause(last);
  const outcomes = pileUp(setup, kind, 150);
  await expectServed(setup, read);
  expect(outcomes).toEqual([]);
});

test('a nearby read does not stand behind the reads of its own turn that go to the leader', async () => {
  const { cluster, good } = await start(4);
  let done = 0;
  const burst = Array.from({ length: 200 }, () => good.get('k').then(() => (done += 1)));
  const doneBefore = good.get('other', { maxStaleMs: 20_000 }).then(() => done);
  await cluster.run(Promise.all(burst));
  expect(await cluster.run(doneBefore)).toBeLessThan(100);
});

test.for([...writes, 'count'] as const)('a scheduler that is down delays no get and no raw key: %s', async (kind) => {
  const setup = await start(4);
  const { bad, cluster } = setup;
  cluster.scheduler.available = false;
  const outcomes = pileUp(setup, kind, 150);
  await expectServed(setup, () => [...withoutScheduler(setup), bad.get('other')]);
  expect(outcomes).toEqual([]);
  cluster.scheduler.available = true;
  await cluster.poll('the end of the stuck calls', () => outcomes.length === 150);
  expect(new Set(outcomes)).toEqual(new Set(['done']));
});

test('a key can be read while its writes wait for timestamps of a scheduler that hangs', async () => {
  const setup = await start(4);
  const { bad, cluster, first } = setup;
  first.schedulerLink?.hang(false);
  const outcomes = pileUp(setup, 'put', 150);
  for (let reads = 0; reads < 20; reads += 1) {
    await cluster.run(bad.get('k'), 1_000);
    await cluster.sleep(100);
  }
  first.schedulerLink?.replace();
  await cluster.poll('the end of the stuck calls', () => outcomes.length === 150);
  expect(new Set(outcomes)).toEqual(new Set(['done']));
});

test('thousands of calls that wait for one lock share their requests, and then go on a few hundred at a time', async () => {
  const { counts, through } = counting();
  const setup = await start(256, through);
  const { bad, cluster, db } = setup;
  const holder = await cluster.run(db.begin());
  await cluster.run(holder.in(bad).getForUpdate('k'));
  const outcomes = pileUp(setup, 'put', 3_000);
  await expectServed(setup, () => elsewhere(setup));
  const before = counts.requests;
  expect(before).toBeLessThan(1_000);
  await cluster.sleep(3_000);
  expect(counts.requests - before).toBeLessThan(50);
  await cluster.run(holder.rollback());
  await cluster.poll('the end of the stuck calls', () => outcomes.length === 3_000);
  expect(new Set(outcomes)).toEqual(new Set(['done']));
  expect(counts.mostUnderWay).toBeLessThan(3 * 256);
});

test('thousands of calls to a region without a leader take turns with their retries, and all go on once it has one', async () => {
  const { counts, through } = counting();
  const setup = await start(256, through);
  const { cluster, first } = setup;
  cluster.crash(first);
  const outcomes = pileUp(setup, 'get', 3_000);
  await expectServed(setup, () => elsewhere(setup));
  const before = counts.requests;
  await cluster.sleep(1_000);
  expect(counts.requests - before).toBeLessThan(3_000);
  await cluster.restart(first);
  await cluster.poll('the first answer', () => outcomes.length > 0);
  await cluster.sleep(soonMs);
  expect(outcomes).toEqual(Array.from({ length: 3_000 }, () => 'done'));
});

test('thousands of puts that wait for the scheduler go on a few hundred at a time', async () => {
  const { counts, through } = counting();
  const setup = await start(256, through);
  const { cluster } = setup;
  cluster.scheduler.available = false;
  const outcomes = pileUp(setup, 'put', 3_000);
  await expectServed(setup, () => withoutScheduler(setup));
  cluster.scheduler.available = true;
  await cluster.poll('the end of the stuck calls', () => outcomes.length === 3_000);
  expect(new Set(outcomes)).toEqual(new Set(['done']));
  expect(counts.mostUnderWay).toBeLessThan(3 * 256);
});

test('the writes behind those that a hanging leader has got fail without effect', async () => {
  const setup = await start(4);
  const { bad, cluster, first } = setup;
  cluster.pause(first);
  const put = (_: unknown, n: number) => bad.put(`new ${n}`, n, { timeoutMs: 3_000 }).catch((error) => error.code);
  const codes = await cluster.run(Promise.all(Array.from({ length: 150 }, put)));
  cluster.resume(first);
  const unknown = codes.filter((code) => code !== 'unavailable').length;
  expect(unknown).toBeLessThanOrEqual(8);
  expect(await cluster.run(bad.count({ prefix: 'new' }))).toBeLessThanOrEqual(unknown);
});
