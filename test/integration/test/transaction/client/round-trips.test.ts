// Counts the round trips for which each call waits, so that they cannot grow unnoticed. The manual's `latency.md` has the same table.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { DistantCluster, type Placement, roundTripMs } from '../distant-cluster.ts';

async function createScene(placement: Placement) {
  const cluster = await DistantCluster.create(placement);
  const db = cluster.connect('client');
  const notes = db.collection<{ n: number }>('notes');
  const users = db.collection<{ email: string; team?: string; nick?: string; tags?: string[]; left?: number }>('users');
  await cluster.run(users.createIndex('email', { on: 'email', unique: true }));
  await cluster.run(users.createIndex('team', { on: 'team' }));
  const nick = { on: { path: 'nick', ignoreCase: true }, unique: true, where: { left: null } } as const;
  await cluster.run(users.createIndex('nick', nick));
  const byTag = [
    { path: 'tags', each: true },
    { path: 'team', nulls: true, descending: true },
  ] as const;
  await cluster.run(users.createIndex('tag', { on: byTag }));
  await cluster.run(notes.batch(Array.from({ length: 30 }, (_, n) => ({ type: 'put', key: `n${n}`, value: { n } }))));
  await cluster.run(users.put('ada', { email: 'ada', team: 'red', nick: 'Ada', tags: ['a', 'b'] }));
  let keys = 0;
  return { cluster, db, notes, users, newKey: () => `k${keys++}` };
}

type Scene = Awaited<ReturnType<typeof createScene>>;

interface Row extends Record<Placement, number> {
  readonly name: string;
  readonly call: (scene: Scene) => Promise<unknown>;
  /** The calls that `call` makes, among which its round trips are shared. */
  readonly calls?: number;
}

async function drain(entries: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of entries);
}

const raise = (value: { n: number } | undefined) => ({ n: (value?.n ?? 0) + 1 });

const signUp = ({ db, newKey, notes, users }: Scene, isolation?: 'snapshot') =>
  db.transaction(
    async (tx) => {
      await tx.in(notes).get('n4');
      tx.in(users).put(newKey(), { email: newKey() });
      tx.in(db.queue('mails')).add('welcome');
    },
    { isolation },
  );

const recent = { maxStaleMs: 5_000 };

const rows: readonly Row[] = [
  { name: 'get', best: 2, worst: 2, call: ({ notes }) => notes.get('n1') },
  { name: 'put', best: 2, worst: 3, call: ({ newKey, notes }) => notes.put(newKey(), { n: 1 }) },
  { name: 'a page of 20', best: 2, worst: 3, call: ({ notes }) => drain(notes.scan({ limit: 20 })) },
  { name: 'update', best: 4, worst: 5, call: ({ notes }) => notes.update('n2', raise) },
  {
    name: 'update of one key by eight callers',
    best: 2.25,
    worst: 3.25,
    calls: 8,
    call: ({ notes }) => Promise.all(Array.from({ length: 8 }, () => notes.update('n3', raise))),
  },
  {
    name: 'a transaction with a get and a put',
    best: 5,
    worst: 6,
    call: ({ db, notes }) => db.transaction(async (tx) => tx.in(notes).put('n4', raise(await tx.in(notes).get('n4')))),
  },
  { name: 'a lookup by a unique index', best: 2, worst: 4, call: ({ users }) => users.by('email').get('ada') },
  { name: 'a lookup that finds nothing', best: 2, worst: 4, call: ({ users }) => users.by('email').get('nobody') },
  {
    name: 'a page of 20 by an index',
    best: 2,
    worst: 5,
    call: ({ users }) => drain(users.by('team').scan({ prefix: ['red'], limit: 20 })),
  },
  { name: 'a lookup that ignores case', best: 2, worst: 4, call: ({ users }) => users.by('nick').get('ADA') },
  {
    name: 'a page of 20 by an element of an array',
    best: 2,
    worst: 5,
    call: ({ users }) => users.by('tag').page({ prefix: ['b'], limit: 20 }),
  },
  {
    name: 'a put with rows of every kind',
    best: 2,
    worst: 3,
    call: ({ newKey, users }) => users.put(newKey(), { email: newKey(), nick: newKey(), tags: ['c', 'd'] }),
  },
  {
    name: 'a batch of four puts',
    best: 2,
    worst: 3,
    call: ({ notes }) => notes.batch(['a', 'b', 'c', 'd'].map((key) => ({ type: 'put', key, value: { n: 1 } }))),
  },
  {
    name: 'a transaction of four puts',
    best: 3,
    worst: 3,
    call: ({ db, notes }) =>
      db.transaction(async (tx) => {
        for (const key of ['a', 'b', 'c', 'd']) tx.in(notes).put(key, { n: 1 });
      }),
  },
  {
    name: 'a put with a unique index',
    best: 2,
    worst: 3,
    call: ({ newKey, users }) => users.put(newKey(), { email: newKey() }),
  },
  { name: 'a transaction with a get, an indexed put and a job', best: 5, worst: 11, call: (scene) => signUp(scene) },
  { name: 'the same under snapshot isolation', best: 5, worst: 6, call: (scene) => signUp(scene, 'snapshot') },
  {
    name: 'an indexed put that overwrites',
    best: 2,
    worst: 4,
    call: ({ newKey, users }) => users.put('bob', { email: newKey() }),
  },
  {
    name: 'an indexed put with a time to live',
    best: 2,
    worst: 4,
    call: ({ newKey, users }) => users.put('bob', { email: newKey() }, { ttlMs: 3_600_000 }),
  },
  {
    name: 'an indexed update',
    best: 4,
    worst: 5,
    call: ({ newKey, users }) => users.update('bob', () => ({ email: newKey() })),
  },
  { name: 'get with maxStaleMs', best: 1, worst: 1, call: ({ notes }) => notes.get('n1', recent) },
  { name: 'getMany with maxStaleMs', best: 1, worst: 1, call: ({ notes }) => notes.getMany(['n1', 'n5'], recent) },
  { name: 'a page of 20 with maxStaleMs', best: 1, worst: 1, call: ({ notes }) => notes.page({ limit: 20 }, recent) },
  { name: 'count with maxStaleMs', best: 1, worst: 1, call: ({ notes }) => notes.count(recent) },
  { name: 'a lookup with maxStaleMs', best: 1, worst: 1, call: ({ users }) => users.by('email').get('ada', recent) },
  {
    name: 'a lookup with maxStaleMs that finds nothing',
    best: 1,
    worst: 1,
    call: ({ users }) => users.by('email').get('nobody', recent),
  },
  {
    name: 'a page of 20 by an index with maxStaleMs',
    best: 1,
    worst: 1,
    call: ({ users }) => users.by('team').page({ prefix: ['red'], limit: 20 }, recent),
  },
  {
    name: 'a snapshot with maxStaleMs, and a get of each of two collections',
    best: 1,
    worst: 1,
    call: ({ db, notes, users }) =>
      db.snapshot(recent).then((view) => Promise.all([view.in(notes).get('n1'), view.in(users).get('ada')])),
  },
  {
    name: 'a put, and a get of another key with maxStaleMs',
    best: 3,
    worst: 4,
    call: ({ newKey, notes }) => notes.put(newKey(), { n: 1 }).then(() => notes.get('n1', recent)),
  },
];

describe.each(['best', 'worst'] as const)('in the %s placement', (placement) => {
  let scene: Scene;
  beforeAll(async () => {
    scene = await createScene(placement);
  });
  afterAll(() => scene.cluster.close());

  test.each(rows)(`$name waits for $${placement} round trips`, async ({ call, calls = 1, ...wanted }) => {
    const roundTrips = await scene.cluster.roundTripsOf(() => call(scene));
    expect(roundTrips / calls).toBeCloseTo(wanted[placement], 1);
  });

  test('a number as a limit of tuple keys costs no round trip, and finds a bigint once there is one', async () => {
    const { cluster, db } = scene;
    const log = db.collection('log', { keys: 'tuple' });
    await cluster.run(log.batch([1, 2, 30].map((at) => ({ type: 'put', key: ['ada', at], value: at }))));
    const keys = (range: object) => Array.fromAsync(log.keys({ equals: 'ada', ...range }));
    const usual = await cluster.roundTripsOf(() => keys({}));
    for (const range of [{ lt: 10 }, { gt: 1 }, { gt: 1, lt: 10, reverse: true }])
      expect(await cluster.roundTripsOf(() => keys(range))).toBeCloseTo(usual, 1);
    const counted = await cluster.roundTripsOf(() => log.count({ equals: 'ada' }));
    expect(await cluster.roundTripsOf(() => log.count({ equals: 'ada', lt: 10 }))).toBeCloseTo(counted, 1);
    await cluster.run(log.put(['ada', 5n], 5));
    const parts = async (reverse: boolean) => (await cluster.run(keys({ gt: 1, lt: 10, reverse }))).map(([, at]) => at);
    expect([await parts(false), await parts(true)]).toEqual([
      [2, 5n],
      [5n, 2],
    ]);
    await cluster.run(log.delete(['ada', 5n]));
  });

  const toHandler = { best: 5, worst: 7 }[placement];

  test(`a job reaches an idle worker's handler after ${toHandler} round trips, and a busy one's later`, async () => {
    const { cluster, db } = scene;
    const queue = db.queue('quick');
    let onJob = (): void => {};
    const worker = queue.work(() => onJob());
    const addAndRun = () =>
      new Promise<void>((resolve) => {
        onJob = resolve;
        void queue.add('job');
      });
    // A worker that is just looking for jobs by itself may be quicker than its watch.
    expect(await cluster.roundTripsOf(addAndRun, 7)).toBeLessThan(toHandler + 0.05);
    // After a handler has ended, the worker needs several round trips to record that, and the next job waits for the rest of them.
    await cluster.sleep(20 * roundTripMs);
    await cluster.run(addAndRun());
    await cluster.sleep(4 * roundTripMs);
    const addedMs = cluster.world.nowMs;
    const handledMs = await cluster.run(addAndRun().then(() => cluster.world.nowMs));
    expect((handledMs - addedMs) / roundTripMs).toBeCloseTo({ best: 6, worst: 8 }[placement], 1);
    await cluster.run(worker.close());
  });
});
