// `changes` across regions, in simulated time: against a plain list of commits, and in the situations that resumption has to survive.
import type { StoreChannels } from '@flotilla/client';
import { collectionPrefix } from '@flotilla/region';
import { createSeededRandom } from '@flotilla/runtime';
import { TestCluster, type TestNode } from '@flotilla/test-harness';
import { type Commit, type CommitChange, clusterKeyOf } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { intercepting } from '../faulty-channels.ts';

type Feed = AsyncIterableIterator<Commit>;

const borderAt = (name: string, key: string) => clusterKeyOf(Buffer.concat([collectionPrefix(name), Buffer.from(key)]));
const keysOf = ({ changes }: Commit) => changes.map(({ key }) => key);
const withoutFeeds = intercepting('KvAwaitChange', (send, _count, request) => {
  Object.assign(request as object, { subscription: undefined });
  return send();
});

async function start(nodes: number, through = (channels: StoreChannels) => channels) {
  const cluster = await TestCluster.start(nodes);
  const writer = cluster.createTransactionClient('writer');
  const reader = cluster.createTransactionClient('reader', { through });
  const next = async (feed: Feed, limitMs?: number): Promise<Commit> => (await cluster.run(feed.next(), limitMs)).value;
  /** The items up to the first that says that the feed has caught up. Ends the feed. */
  const backlog = async (feed: Feed): Promise<Commit[]> => {
    const items = [await next(feed)];
    while (items.at(-1)!.changes.length > 0 || items.at(-1)!.partial) items.push(await next(feed));
    await feed.return!();
    return items;
  };
  const [left, right] = [writer.collection<unknown>('left'), writer.collection<unknown>('right')];
  await cluster.run(left.put('first', 0));
  return { cluster, writer, reader, left, right, next, backlog, [Symbol.asyncDispose]: () => cluster.close() };
}

test.for([1, 2, 3, 4, 5, 6])(
  'a feed, and one that resumes at any item, gives the commits of a model: seed %i',
  async (seed) => {
    await using scene = await start(3, seed === 6 ? withoutFeeds : undefined);
    const { backlog, cluster, left, next, reader, right, writer } = scene;
    const random = createSeededRandom(seed);
    const pick = <One>(list: readonly One[]) => list[random.integer(0, list.length)] as One;
    const keys = [...'abcdefgh'];
    const drawRange = () => ({
      collection: pick([left, right]),
      start: pick(keys.slice(0, 6)),
      end: pick([...keys.slice(2), 'z']),
    });
    const ranges = Array.from({ length: 1 + seed }, drawRange);
    const rangeOf = (name: string, key: string) =>
      ranges.findIndex(({ collection, end, start }) => collection.name === name && start <= key && key < end);
    const byPlace = (one: CommitChange, other: CommitChange) =>
      `${one.collection}/${one.key}`.localeCompare(`${other.collection}/${other.key}`);
    const plain = (items: readonly Commit[]) =>
      items
        .filter(({ changes }) => changes.length > 0)
        .map(({ changes }) => changes.map((one) => ({ ...one, version: '' })).sort(byPlace));

    const options = { previous: true, progressMs: 200 };
    const live = reader.changes(ranges, options);
    const items = [await next(live)];
    const reading = (async () => {
      for await (const item of live) items.push(item);
    })();
    const state = new Map<string, number>();
    const model: CommitChange[][] = [];
    for (let value = 0; value < 30; value += 1) {
      const places = new Set(
        Array.from({ length: random.integer(1, 6) }, () => `${pick(['left', 'right'])}/${pick(keys)}`),
      );
      const changes = [...places].map((place): CommitChange => {
        const [collection, key] = place.split('/') as [string, string];
        const previous = state.get(place);
        const common = { collection, range: rangeOf(collection, key), key, previous, version: '' };
        if (previous !== undefined && random.fraction() < 0.3 && state.delete(place))
          return { ...common, type: 'delete' };
        state.set(place, value);
        return { ...common, type: 'put', value };
      });
      await cluster.run(
        writer.transaction(async (tx) => {
          for (const { collection, key, type } of changes) {
            const entries = tx.in(writer.collection(collection));
            if (type === 'put') entries.put(key as string, value);
            else entries.delete(key as string);
          }
        }),
      );
      const watched = changes.filter(({ range }) => range !== -1);
      if (watched.length > 0) model.push(watched.sort(byPlace));
      const [lot, border] = [random.fraction(), borderAt(pick(['left', 'right']), pick(keys))];
      const { id } = cluster.scheduler.mustRegion(border);
      if (lot < 0.15) await cluster.orders.split(border);
      else if (lot < 0.25) await cluster.orders.transferLeader(id, pick(cluster.nodes) as TestNode);
      else if (lot < 0.4) await cluster.sleep(300);
    }
    await cluster.sleep(3_000);
    await live.return!();
    await reading;

    expect(model.length).toBeGreaterThan(0);
    expect(plain(items)).toEqual(model);
    expect(items.filter(({ partial, reset }) => partial || reset)).toEqual([]);
    for (const [at, { cursor }] of items.entries()) {
      const resumed = await backlog(pick([reader, writer]).changes(ranges, { ...options, after: cursor }));
      expect(resumed.slice(0, -1)).toEqual(items.slice(at + 1).filter(({ changes }) => changes.length > 0));
    }
  },
);

test.for([1, 900_000])(
  'transactions of %i bytes that share a commit timestamp are items of their own',
  async (bytes) => {
    await using scene = await start(1);
    const { backlog, cluster, left, reader } = scene;
    // A read that overtakes the commits puts them all just behind its own timestamp.
    const late = intercepting('KvPrewrite', (send) => cluster.clock.timers.sleep(200).then(send));
    const follow = (after?: string) => backlog(reader.changes([{ collection: left }], { after }));
    const [{ cursor }] = (await follow()) as [Commit];
    // The keys of each lie around those of the earlier ones.
    const keys = Array.from({ length: 40 }, (_, at) => [`${150 - at}`, `${151 + at}`]);
    const writer = cluster.createTransactionClient('late writer', { through: late });
    const commits = keys.map(([low, high]) =>
      writer.transaction(async (tx) => {
        tx.in(left).put(low!, 'x'.repeat(bytes));
        tx.in(left).put(high!, 1);
      }),
    );
    await cluster.run(Promise.all([cluster.clock.timers.sleep(100).then(() => left.count()), ...commits]));
    const items = (await follow(cursor)).slice(0, -1);
    expect(items.map(keysOf)).toEqual(keys);
    expect(new Set(items.map(({ changes }) => changes[0]!.version.slice(0, 16))).size).toBeLessThan(3);
    for (const at of [30, 39])
      expect((await follow(items[at]!.cursor)).slice(0, -1).map(keysOf)).toEqual(keys.slice(at + 1));
  },
);

test.for([
  ['pushes', undefined],
  ['is polled', withoutFeeds],
] as const)(
  'the cursor of idle ranges outlives the shortest lifetime of versions where the store %s',
  async ([, through]) => {
    await using scene = await start(3, through);
    const { backlog, cluster, left, next, reader, right, writer } = scene;
    await cluster.orders.split(borderAt('right', 'a'));
    const ranges = [{ collection: left }, { collection: right }];
    const feed = reader.changes(ranges);
    const items = [await next(feed)];
    for (let count = 0; count < 10; count += 1) items.push(await next(feed, 3_200));
    await feed.return!();
    expect(new Set(items.map(({ cursor }) => cursor)).size).toBe(11);
    expect(items.flatMap(keysOf)).toEqual([]);
    await cluster.sleep(5_000);
    await cluster.run(writer.collect(10_000));
    await cluster.run(right.put('new', 1));
    const late = cluster.createTransactionClient('late');
    expect((await backlog(late.changes(ranges, { after: items.at(-1)!.cursor }))).map(keysOf)).toEqual([['new'], []]);
    expect(await backlog(late.changes(ranges, { after: items[0]!.cursor }))).toMatchObject([
      { reset: true, changes: [] },
    ]);
  },
);

test('the quiet feeds of a client share their requests for progress', async () => {
  let requests = 0;
  const counting = intercepting('KvSteerFeed', (send) => {
    requests += 1;
    return send();
  });
  await using scene = await start(1, counting);
  const { cluster, left, reader } = scene;
  const counts = Array.from({ length: 50 }, () => 0);
  for (const at of counts.keys()) {
    void (async () => {
      for await (const _ of reader.changes([{ collection: left, key: `user/${at}` }])) counts[at]! += 1;
    })();
    await cluster.sleep(37);
  }
  requests = 0;
  await cluster.sleep(30_000);
  expect(Math.min(...counts)).toBeGreaterThanOrEqual(10);
  expect(requests).toBeLessThanOrEqual(11);
});

test('after a reset entries follow only on request, and a feed that is cut off among them begins anew', async () => {
  await using scene = await start(1);
  const { backlog, cluster, left, reader, right, writer } = scene;
  const ranges = [{ collection: right }, { collection: left }];
  const follow = (after: string | undefined, initial: boolean) =>
    backlog(cluster.createTransactionClient('late').changes(ranges, { after, initial }));
  const [{ cursor: old }] = (await backlog(reader.changes(ranges))) as [Commit];
  await cluster.run(right.put('second', 1));
  await cluster.sleep(5_000);
  await cluster.run(writer.collect(1_000));

  const bare = await follow(old, false);
  expect(bare).toEqual([{ cursor: expect.any(String), changes: [], reset: true }]);
  expect(await follow(bare[0]!.cursor, true)).toEqual([{ cursor: expect.any(String), changes: [] }]);
  const shown = (items: Commit[]) => items.map((item) => [item.reset, item.partial, ...keysOf(item)]);
  const entries = [
    [undefined, true, 'first'],
    [undefined, true, 'second'],
    [undefined, undefined],
  ];
  expect(shown(await follow(undefined, true))).toEqual(entries);
  const whole = await follow(old, true);
  expect(shown(whole)).toEqual([[true, true], ...entries]);
  for (const { cursor } of whole.slice(0, -1)) expect(shown(await follow(cursor, true))).toEqual(shown(whole));
  expect(shown(await follow(whole.at(-1)!.cursor, true))).toEqual([[undefined, undefined]]);
});

test('a huge commit is read as its reader goes on, in items that can be resumed', async () => {
  let reads = 0;
  const counting = intercepting('KvReadChanges', (send) => {
    reads += 1;
    return send();
  });
  await using scene = await start(1, counting);
  const { backlog, cluster, left, next, reader, right, writer } = scene;
  await cluster.orders.split(borderAt('right', 'a'));
  const ranges = [{ collection: left }, { collection: right }];
  const live = reader.changes(ranges, { progressMs: 60_000 });
  const { cursor } = await next(live);
  const version = await cluster.run(left.put('before', 1));
  const keys = Array.from({ length: 80 }, (_, at) => `k${100 + at}`);
  const value = 'x'.repeat(500_000);
  await cluster.run(
    writer.transaction(async (tx) => {
      for (const [at, key] of keys.entries()) tx.in(at < 50 ? left : right).put(key, value);
    }),
  );
  await cluster.run(right.put('after', 1));

  const shown = (items: Commit[]) => items.map((item) => [item.partial, keysOf(item).join()]);
  const wanted = [
    [undefined, 'before'],
    [true, keys.slice(0, 33).join()],
    [true, keys.slice(33, 66).join()],
    [undefined, keys.slice(66).join()],
    [undefined, 'after'],
  ];
  const items: Commit[] = [];
  while (items.length < wanted.length) items.push(await next(live));
  await live.return!();
  expect(shown(items)).toEqual(wanted);
  for (const at of [1, 2, 3]) {
    const rest = await backlog(reader.changes(ranges, { after: items[at]!.cursor }));
    expect(shown(rest.slice(0, -1))).toEqual(wanted.slice(at + 1));
  }

  const slow = reader.changes(ranges, { after: cursor });
  for (const _ of ['before', 'the first part']) await next(slow);
  reads = 0;
  await next(slow);
  expect(reads).toBeGreaterThan(4);
  await slow.return!();

  await cluster.run(left.batch(keys.map((key) => ({ type: 'delete', key }))));
  const watch = reader.collection('left').watch({}, { after: version, previous: true });
  const seen = await cluster.run(Promise.all(Array.from({ length: 101 }, () => watch.next())));
  expect(seen.map(({ value }) => value.key ?? value.type)).toEqual([
    ...keys.slice(0, 50),
    ...keys.slice(0, 50),
    'current',
  ]);
});
