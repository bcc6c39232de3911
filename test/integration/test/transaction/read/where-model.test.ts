// `where`, `aggregate` and sorted pages against plain functions over a Map, across regions, with expiry and with a transaction's own writes.
import type { StoreChannels } from '@flotilla/client';
import { collectionPrefix, indexRowsPrefix } from '@flotilla/region';
import { createSeededRandom } from '@flotilla/runtime';
import { TestCluster, type TransactionClientPlan } from '@flotilla/test-harness';
import {
  allOf,
  anyOf,
  type Collection,
  type CollectionView,
  clusterKeyOf,
  gt,
  gte,
  has,
  lt,
  lte,
  not,
  type OrderBy,
  oneOf,
  startsWith,
  type Where,
} from '@flotilla/transaction';
import { expect, test } from 'vitest';

interface Item {
  readonly owner: number;
  readonly name?: string;
  readonly n: number;
  readonly tags: readonly string[];
}

type Model = Map<string, Item>;
type Random = ReturnType<typeof createSeededRandom>;
type Drawn = readonly [Where<Item>, (item: Item) => boolean];

const names = ['a', 'ab', 'b', 'é'];
const keyOf = (n: number) => `k${String(n).padStart(4, '0')}`;
const pick = <One>(random: Random, list: readonly One[]) => list[random.integer(0, list.length)] as One;

function drawItem(random: Random): Item {
  const item = {
    owner: random.integer(0, 3),
    n: random.integer(-20, 20) / 4,
    tags: names.filter(() => random.fraction() < 0.4),
  };
  return random.fraction() < 0.2 ? item : { ...item, name: pick(random, names) };
}

function drawWhere(random: Random, depth = 0): Drawn {
  const [n, name] = [random.integer(-5, 5), pick(random, names)];
  if (depth < 2 && random.fraction() < 0.5) {
    const [[one, isOne], [other, isOther]] = [drawWhere(random, depth + 1), drawWhere(random, depth + 1)];
    return pick<Drawn>(random, [
      [not(one), (item) => !isOne(item)],
      [anyOf(one, other), (item) => isOne(item) || isOther(item)],
      [allOf(one, other), (item) => isOne(item) && isOther(item)],
    ]);
  }
  return pick<Drawn>(random, [
    [{}, () => true],
    [{ name }, (item) => item.name === name],
    [{ name: null }, (item) => item.name === undefined],
    [{ name: startsWith(name), n: gte(n) }, (item) => item.name?.startsWith(name) === true && item.n >= n],
    [{ name: lte(name) }, (item) => item.name !== undefined && item.name <= name],
    [{ n: allOf(gt(n), lt(n + 2)) }, (item) => item.n > n && item.n < n + 2],
    [{ owner: not(oneOf([0, n])) }, (item) => item.owner !== 0 && item.owner !== n],
    [{ tags: has(name) }, (item) => item.tags.includes(name)],
  ]);
}

function totalsOf(items: readonly Item[]) {
  const numbers = items.map(({ n }) => n).sort((left, right) => left - right);
  const max =
    items
      .flatMap(({ name }) => name ?? [])
      .sort()
      .at(-1) ?? null;
  return { count: items.length, sum: numbers.reduce((sum, n) => sum + n, 0), min: numbers[0] ?? null, max };
}

/** Draws a range and a condition, and compares every call with the model. */
async function compare(random: Random, view: CollectionView<Item>, model: Model): Promise<void> {
  const [where, isWanted] = drawWhere(random);
  const all = [...model].sort(([left], [right]) => (left < right ? -1 : 1));
  const [start, owner, tag] = [keyOf(random.integer(0, 60)), random.integer(0, 3), pick(random, names)];
  const firstTag = ({ tags }: Item) => tags.find((one) => one >= tag) ?? '';
  const [index, bounds, inRange] = pick(random, [
    [undefined, {}, all],
    [undefined, { start }, all.filter(([key]) => key >= start)],
    ['owner', { gte: owner }, all.filter(([, item]) => item.owner >= owner).sort(([, a], [, b]) => a.owner - b.owner)],
    ['tag', { equals: tag }, all.filter(([, { tags }]) => tags.includes(tag))],
    [
      'tag',
      { gte: tag },
      all
        .filter(([, item]) => firstTag(item))
        .sort(([, a], [, b]) => names.indexOf(firstTag(a)) - names.indexOf(firstTag(b))),
    ],
  ] as const);
  const target = index === undefined ? view : (view.by(index) as unknown as typeof view);
  const range = { ...(bounds as object), where };
  const wanted = inRange.filter(([, item]) => isWanted(item));
  // Backwards, an entry stands at its last element.
  const reverse = !(index === 'tag' && 'gte' in bounds) && random.fraction() < 0.5;
  const ordered = reverse ? wanted.toReversed() : wanted;
  const limit = pick(random, [1, 7, 5_000]);

  const scanned: unknown[] = [];
  for await (const { key, value } of target.scan({ ...range, limit, reverse })) scanned.push([key, value]);
  expect(scanned).toEqual(ordered.slice(0, limit));
  const keys: string[] = [];
  for await (const key of target.keys({ ...range, reverse })) keys.push(key);
  expect(keys).toEqual(ordered.map(([key]) => key));
  const paged: string[] = [];
  for (let cursor: string | undefined = ''; cursor !== undefined;) {
    const page = await target.page({ ...range, cursor, reverse, limit: Math.ceil(model.size / 5) });
    paged.push(...page.entries.map(({ key }) => key));
    cursor = page.cursor as string | undefined;
  }
  expect(paged).toEqual(keys);
  expect([await target.count(range), await target.count(bounds as object)]).toEqual([wanted.length, inRange.length]);

  const items = wanted.map(([, item]) => item);
  const asked = { ...range, sum: 'n', min: 'n', max: 'name' } as const;
  expect(await target.aggregate(asked)).toEqual(totalsOf(items));
  const groups = [null, ...names].map((group) => ({
    group,
    ...totalsOf(items.filter(({ name = null }) => name === group)),
  }));
  expect(await target.aggregate({ ...asked, groupBy: 'name' })).toEqual(groups.filter(({ count }) => count > 0));

  const [total, sign] = [pick(random, ['count', 'sum', 'min', 'max'] as const), pick(random, [1, -1])];
  const best = groups.filter(({ count }) => count > 0).sort((a, b) => sign * order(a[total], b[total]));
  const orderBy = { [total]: sign > 0 ? 'asc' : 'desc' };
  expect(await target.aggregate({ ...asked, groupBy: 'name', orderBy, limit: 3 })).toEqual(best.slice(0, 3));
  await comparePages(random, target, { ...range, reverse }, ordered);
  for (const [sortedBy, byFields] of [pick(random, orders), pick(random, orders)]) {
    const sorted = wanted.toSorted(([one, a], [other, b]) => byFields(a, b) || order(one, other));
    await comparePages(random, target, { ...range, reverse, orderBy: sortedBy }, reverse ? sorted.reverse() : sorted);
  }
}

type Sorted = string | number | null | undefined;

/** What is missing comes first. */
function order(left: Sorted, right: Sorted): number {
  if (left === undefined || left === null || right === undefined || right === null)
    return Number((left ?? null) !== null) - Number((right ?? null) !== null);
  return left < right ? -1 : Number(left > right);
}

const orders: (readonly [OrderBy<Item>, (a: Item, b: Item) => number])[] = [
  [{ n: 'desc' }, (a, b) => b.n - a.n],
  [{ owner: 'asc' }, (a, b) => a.owner - b.owner],
  [{ name: 'asc', n: 'desc' }, (a, b) => order(a.name, b.name) || b.n - a.n],
  [[{ owner: 'desc' }, { name: 'desc' }], (a, b) => b.owner - a.owner || order(b.name, a.name)],
];

/** Begins at an offset, and goes on by the cursor. */
async function comparePages(
  random: Random,
  view: CollectionView<Item>,
  range: object,
  wanted: readonly [string, Item][],
) {
  const limit = 1 + Math.floor(wanted.length / random.integer(1, 5));
  let at = pick(random, [0, 1, random.integer(0, wanted.length + 1), wanted.length, wanted.length + 3]);
  for (let place: object = { offset: at }; ; at += limit) {
    const { cursor, entries, total } = await view.page({ ...range, ...place, limit, total: true });
    expect(entries.map(({ key, value }) => [key, value])).toEqual(wanted.slice(at, at + limit));
    expect([total, cursor !== undefined]).toEqual([wanted.length, at + limit < wanted.length]);
    if (cursor === undefined) return;
    const offset = random.integer(0, 2);
    place = { cursor, offset };
    at += offset;
  }
}

/** Listens to what a client and its stores tell each other. */
class Traffic {
  readonly methods = new Set<string | undefined>();
  /** The bytes in the requests. */
  asked = '';
  requests = 0;
  #answered = '';

  readonly through = (inner: StoreChannels): StoreChannels => ({
    attempt: async (storeId, method, request, ...rest) => {
      const outcome = await inner.attempt(storeId, method, request, ...rest);
      this.methods.add(method.path.split('/').at(-1));
      this.requests += 1;
      this.asked += bytesIn(request);
      this.#answered += bytesIn(outcome);
      return outcome;
    },
    stream: (...args) => inner.stream(...args),
    doubt: (storeId) => inner.doubt(storeId),
    close: () => inner.close(),
  });

  /** The bytes in the answers since the last call. */
  take(): string {
    const answered = this.#answered;
    this.#answered = '';
    return answered;
  }
}

function bytesIn(message: unknown): string {
  if (message instanceof Uint8Array) return Buffer.from(message).toString('latin1');
  return typeof message === 'object' && message !== null ? Object.values(message).map(bytesIn).join(' ') : '';
}

async function filled(cluster: TestCluster, random: Random, size: number, plan: TransactionClientPlan = {}) {
  const db = cluster.createTransactionClient('client', plan);
  const items = db.collection<Item>('items') as Collection<Item>;
  const splits = [20, 45].map((n) => Buffer.concat([collectionPrefix('items'), Buffer.from(keyOf(n))]));
  for (const key of [...splits, indexRowsPrefix('items')]) await cluster.orders.split(clusterKeyOf(key));
  await cluster.run(items.createIndex('owner', { on: 'owner' }));
  await cluster.run(items.createIndex('tag', { on: { path: 'tags', each: true } }));
  const writes = Array.from({ length: size }, (_, n) => {
    const ttlMs = pick(random, [undefined, undefined, undefined, 1_000, 1e9]);
    return { type: 'put' as const, key: keyOf(n), value: drawItem(random), ttlMs };
  });
  await cluster.run(items.batch(writes));
  await cluster.sleep(2_000);
  const model: Model = new Map(writes.filter(({ ttlMs }) => ttlMs !== 1_000).map(({ key, value }) => [key, value]));
  return { db, items, model };
}

test.each([
  { seed: 1, size: 90, rounds: 4, version: 10 },
  { seed: 2, size: 90, rounds: 3, version: 9 },
  { seed: 3, size: 1_500, rounds: 1, version: 10 },
])(
  'conditions and totals follow a model ($size entries, cluster version $version)',
  async ({ rounds, seed, size, version }) => {
    await using cluster = await TestCluster.start(1);
    const stores = cluster.scheduler
      .getAllStores()
      .map((store) => ({ ...store, binaryVersion: version, readyVersion: version }));
    Object.assign(cluster.scheduler, { getAllStores: () => stores });
    const random = createSeededRandom(seed);
    const traffic = new Traffic();
    const { db, items, model } = await filled(cluster, random, size, traffic);
    const run = async () => {
      expect(await items.by('owner').count()).toBe(model.size);
      for (let round = 0; round < rounds; round += 1) {
        await compare(random, items as unknown as CollectionView<Item>, model);
        const [snapshot, before] = [await db.snapshot(), new Map(model)];
        const tx = await db.begin();
        // Totals take few own writes and many in different ways.
        for (const writes of [3, 70]) {
          for (let count = 0; count < writes; count += 1) {
            const [key, item] = [keyOf(random.integer(0, 100)), drawItem(random)];
            const deletes = random.fraction() < 0.25;
            if (deletes) tx.in(items).delete(key);
            else tx.in(items).put(key, item);
            if (deletes) model.delete(key);
            else model.set(key, item);
          }
          await compare(random, tx.in(items), model);
        }
        await tx.commit();
        await compare(random, snapshot.in(items), before);
      }
    };
    await cluster.run(run());
    expect(traffic.methods.has('KvPass')).toBe(true);
  },
);

test('only the matching entries or the totals leave a store, and a count by an index reads no entry', async () => {
  await using cluster = await TestCluster.start(1);
  const traffic = new Traffic();
  const { db, items } = await filled(cluster, createSeededRandom(1), 0, traffic);
  const name = (n: number) => `secret ${n}.`;
  const values = Array.from({ length: 1_500 }, (_, n) => ({ owner: n % 2, n, name: name(n), tags: [] }));
  await cluster.run(items.batch(values.map((value) => ({ type: 'put', key: keyOf(value.n), value }))));
  const where = { n: oneOf([3, 30, 1_300]) };
  const run = async () => {
    const tx = await db.begin({ isolation: 'serializable' });
    tx.in(items).delete(keyOf(7));
    for (const view of [items as unknown as CollectionView<Item>, (await db.snapshot()).in(items), tx.in(items)]) {
      for (const target of [view, view.by('owner') as unknown as typeof view]) {
        traffic.take();
        expect((await target.page({ where })).entries).toHaveLength(3);
        expect(
          traffic
            .take()
            .match(/secret \d+/g)
            ?.sort(),
        ).toEqual(['secret 1300', 'secret 3', 'secret 30']);
        const sorted = await target.page({ orderBy: { n: 'desc' }, offset: 20, limit: 2, total: true });
        expect(sorted.entries.map(({ value }) => value.n)).toEqual([1_479, 1_478]);
        const answered = traffic.take();
        // One entry beyond the page tells that there is another page.
        expect(answered.match(/secret \d+/g)).toHaveLength(3);
        if (target === view) expect(answered.match(/k\d{4}/g)?.length).toBeLessThan(150);
        expect(await target.aggregate({ where, sum: 'n' })).toEqual({ count: 3, sum: 1_333 });
        expect(await target.count({ where })).toBe(3);
        expect(await target.count()).toBeGreaterThanOrEqual(1_499);
        expect(traffic.take()).not.toMatch(target === view ? /secret|k\d{4}/ : /secret/);
      }
    }
    traffic.asked = '';
    expect(await items.by('owner').count()).toBe(1_500);
    expect(traffic.asked).not.toContain(Buffer.from(collectionPrefix('items')).toString('latin1'));
    expect(traffic.take()).not.toContain(keyOf(1_499));
  };
  await cluster.run(run());
});

test('while a node is of release 0.9, no store is asked to compare, and the results are the same', async () => {
  await using cluster = await TestCluster.start(1);
  const stores = cluster.scheduler.getAllStores().map((store) => ({ ...store, binaryVersion: 9, readyVersion: 9 }));
  Object.assign(cluster.scheduler, { getAllStores: () => stores });
  const traffic = new Traffic();
  const { items } = await filled(cluster, createSeededRandom(1), 0, traffic);
  const tags = ['a', 'b'];
  const run = async () => {
    for (const n of [1, 30, 50]) await items.put(keyOf(n), { owner: n % 2, n, tags: n === 30 ? [] : tags });
    traffic.asked = '';
    const where = { tags: 'a' };
    for (const target of [items, items.by('owner') as unknown as typeof items]) {
      expect(await target.count({ where })).toBe(2);
      expect((await target.page({ where })).entries).toHaveLength(2);
      expect(await target.aggregate({ sum: 'n', max: 'tags' })).toEqual({ count: 3, sum: 81, max: 'b' });
    }
    expect(await items.by('owner').clear({ equals: 1, where })).toBe(1);
    expect(await items.clear({ where })).toBe(1);
    expect(traffic.asked).not.toMatch(/"op"|"sum":\["/);
  };
  await cluster.run(run());
});

test('a page between times in an index of JSON takes no more requests than one between numbers', async () => {
  await using cluster = await TestCluster.start(1);
  const traffic = new Traffic();
  const events = cluster.createTransactionClient('client', traffic).collection('events');
  const day = Date.parse('2027-01-01');
  const run = async () => {
    await events.put('a', { n: 5, ms: day, text: '2027-01-01T01:00+01:00' });
    const requests: number[] = [];
    for (const [on, gte] of Object.entries({ n: 5, ms: day, text: '2027-01-01' })) {
      await events.createIndex(on, { on });
      await events.by(on).count();
      const before = traffic.requests;
      expect((await events.by(on).page({ gte, limit: 5 })).entries).toHaveLength(1);
      requests.push(traffic.requests - before);
    }
    expect(requests).toEqual([1, 1, 1]);
  };
  await cluster.run(run());
});

const where = { n: 99 };
const reads: Record<string, (view: CollectionView<Item>) => Promise<unknown>> = {
  scan: (view) => view.scan({ where }).next(),
  count: (view) => view.count({ where }),
  aggregate: (view) => view.aggregate({ max: 'n' }),
  'a sorted page': (view) => view.page({ orderBy: { n: 'desc' }, limit: 1 }),
  'the total of a page': (view) => view.page({ limit: 1, total: true }),
  'an offset': (view) => view.page({ where, offset: 1 }),
  'the best groups': (view) => view.aggregate({ groupBy: 'n', orderBy: { count: 'desc' }, limit: 1 }),
  'a sorted page by an index': (view) => view.by('owner').page({ orderBy: { n: 'desc' }, limit: 1 }),
  'a page by an index': (view) => view.by('owner').page({ where }),
  'totals by an index': (view) => view.by('owner').aggregate({ where, sum: 'n' }),
};

test.each(Object.keys(reads))('under serializable, %s has read the entries that it has passed over', async (name) => {
  await using cluster = await TestCluster.start(1);
  const { db, items, model } = await filled(cluster, createSeededRandom(1), 60);
  const [key, item] = [...model].at(-1) as [string, Item];
  const run = async () => {
    const tx = await db.begin({ isolation: 'serializable' });
    await reads[name]?.(tx.in(items));
    tx.put('elsewhere', '');
    await items.put(key, { ...item, n: 99 });
    await tx.commit();
  };
  await expect(cluster.run(run())).rejects.toMatchObject({ code: 'conflict' });
});
