import { getEventListeners } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { StoreChannels } from '@flotilla/client';
import type { kvrpcpb } from '@flotilla/protocol';
import { collectionPrefix } from '@flotilla/region';
import { TestCluster, type TestNode } from '@flotilla/test-harness';
import { type Change, clusterKeyOf } from '@flotilla/transaction';
import { expect, test, vi } from 'vitest';
import { intercepting, lostAnswer } from '../faulty-channels.ts';

type Watch = AsyncIterableIterator<Change<unknown>>;

const borderAt = (key: string) => clusterKeyOf(Buffer.concat([collectionPrefix('items'), Buffer.from(key)]));

/** A cluster with a writer, and a watcher whose requests and streams are noted. */
async function start(nodes: number, through = (channels: StoreChannels) => channels) {
  const cluster = await TestCluster.start(nodes);
  const sent: string[] = [];
  const note = (path: string) => sent.push(path.slice(path.lastIndexOf('/') + 1));
  const noting = (inner: StoreChannels): StoreChannels => ({
    attempt: (storeId, method, ...rest) => {
      note(method.path);
      return inner.attempt(storeId, method, ...rest);
    },
    stream: (storeId, method, request) => {
      note(method.path);
      return inner.stream(storeId, method, request);
    },
    doubt: (storeId) => inner.doubt(storeId),
    close: () => inner.close(),
  });
  const items = cluster.createTransactionClient('writer').collection('items');
  const watcher = cluster.createTransactionClient('watcher', { through: (inner) => noting(through(inner)) });
  await cluster.run(items.put('first', 0));
  /** The keys of the next changes, or their types where they have none. */
  const take = async (watch: Watch, count: number, limitMs?: number): Promise<unknown[]> => {
    const results = await cluster.run(Promise.all(Array.from({ length: count }, () => watch.next())), limitMs);
    return results.map(({ value }) => value.key ?? value.type);
  };
  return {
    cluster,
    items,
    watched: watcher.collection('items'),
    sent,
    take,
    [Symbol.asyncDispose]: () => cluster.close(),
  };
}

test('quiet watches share one stream and send nothing, and each hears of its own key', async () => {
  await using scene = await start(1);
  const { cluster, items, sent, take, watched } = scene;
  const watches = Array.from({ length: 100 }, (_, at) => watched.watch({ key: `user/${at}` }));
  await cluster.run(Promise.all(watches.map((watch) => watch.next())));
  const heard = watches.map((watch) => watch.next());
  expect(sent.splice(0).filter((name) => name !== 'KvAwaitChange')).toEqual(['ReadFeed']);
  for (let at = 0; at < 10; at += 1)
    await cluster.run(items.put('other', at).then(() => cluster.clock.timers.sleep(500)));
  await cluster.run(items.put('user/7', 1));
  expect((await cluster.run(heard[7]!, 20)).value).toMatchObject({ type: 'put', key: 'user/7' });
  await cluster.run(items.delete('user/7'));
  expect(await take(watches[7]!, 1, 20)).toEqual(['user/7']);
  expect(sent).toEqual([]);
});

test('watches that share a signal are one listener of it, and all end with it', async () => {
  await using scene = await start(1);
  const ending = new AbortController();
  const watches = Array.from({ length: 20 }, () => scene.watched.watch({}, { signal: ending.signal }));
  await scene.cluster.run(Promise.all(watches.map((watch) => watch.next())));
  await watches[0]!.return!();
  expect(getEventListeners(ending.signal, 'abort')).toHaveLength(1);
  const waiting = Promise.all(watches.map((watch) => watch.next()));
  ending.abort();
  expect((await scene.cluster.run(waiting)).filter(({ done }) => done !== true)).toEqual([]);
  expect(getEventListeners(ending.signal, 'abort')).toHaveLength(0);
});

test('a quiet range does not keep a watch that has ended while it waited', async () => {
  await using scene = await start(1);
  const { cluster, take, watched } = scene;
  const standing = watched.watch();
  await take(standing, 1);
  void standing.next();
  const waitAndEnd = async (): Promise<WeakRef<object>> => {
    const watch = watched.watch();
    await take(watch, 1);
    const waiting = watch.next();
    await cluster.sleep(100);
    await cluster.run(Promise.all([watch.return!(), waiting]));
    return new WeakRef(watch);
  };
  const ended = await waitAndEnd();
  await cluster.sleep(20_000);
  await setImmediate();
  setFlagsFromString('--expose-gc');
  runInNewContext('gc')();
  expect(ended.deref()).toBeUndefined();
});

test('while a region has no leader, only a few of its watches ask again', async () => {
  await using scene = await start(3);
  const { cluster, items, sent, watched } = scene;
  const watches = Array.from({ length: 1_000 }, (_, at) => watched.watch({ key: `user/${at}` }));
  await cluster.run(Promise.all(watches.map((watch) => watch.next())));
  const heard = watches[999]!.next();
  for (const watch of watches.slice(0, -1)) void watch.next();
  sent.length = 0;
  for (const node of cluster.nodes) cluster.crash(node);
  await cluster.sleep(4_000);
  for (const node of cluster.nodes) await cluster.restart(node);
  await cluster.run(items.put('user/999', 1));
  expect((await cluster.run(heard)).value).toMatchObject({ type: 'put', key: 'user/999' });
  expect(sent.filter((name) => name === 'KvAwaitChange').length).toBeLessThan(10_000);
});

test('the leader of a watched region does nothing once the writes have ended', async () => {
  await using scene = await start(1);
  const { cluster, items, take, watched } = scene;
  // The two clients get their watermarks at different times.
  for (const collection of [watched, items]) {
    await take(collection.watch({ key: 'quiet' }), 1);
    await cluster.sleep(300);
  }
  await cluster.run(items.put('other', 1));
  await cluster.sleep(5_000);
  const asked = vi.spyOn(cluster.nodes[0]!.schedulerLink!, 'allocateTimestamps');
  await cluster.sleep(30_000);
  expect(asked).not.toHaveBeenCalled();
});

test('a watch over two regions asks the quiet one for a watermark before the written one has sent its own', async () => {
  const events: string[] = [];
  const reading = (inner: StoreChannels): StoreChannels => ({
    ...intercepting('KvSteerFeed', (send) => {
      events.push('asked');
      return send();
    })(inner),
    stream(storeId, method, request) {
      const stream = inner.stream(storeId, method, request);
      const next = async () => {
        const event = await stream.next();
        const message = event.type === 'message' ? (event.message as kvrpcpb.FeedMessage) : undefined;
        if (message?.changes.length) events.push('change');
        if (message?.watermarks.length) events.push('watermark');
        return event;
      };
      return { next, close: () => stream.close() };
    },
  });
  await using scene = await start(3, reading);
  const { cluster, items, take, watched } = scene;
  await cluster.orders.split(borderAt('m'));
  const watch = watched.watch();
  await take(watch, 1);
  for (const key of ['a', 'z', 'b']) {
    await cluster.sleep(1_000);
    events.length = 0;
    const [, keys] = await Promise.all([items.put(key, 1), take(watch, 1, 50)]);
    expect(keys).toEqual([key]);
  }
  expect(events.slice(0, 3)).toEqual(['change', 'asked', 'watermark']);
});

test('a watch goes through a split and elections without a pass over the region', async () => {
  await using scene = await start(3);
  const { cluster, items, sent, take, watched } = scene;
  const watch = watched.watch();
  await take(watch, 1);
  const follower = (regionId: number) => cluster.nodes.find((node) => node !== cluster.leader(regionId)) as TestNode;
  const right = () => cluster.scheduler.mustRegion(borderAt('z')).id;
  const upheavals = [
    () => cluster.orders.split(borderAt('m')),
    () => cluster.orders.transferLeader(right(), follower(right())),
    async () => cluster.crash(cluster.leader(right()) as TestNode),
  ];
  for (const upheaval of upheavals) {
    await upheaval();
    // The watch subscribes again only when its reader asks, so that these changes come before the subscription.
    for (const key of ['z', 'a', 'y']) await cluster.run(items.put(key, 1));
    expect(await take(watch, 3)).toEqual(['z', 'a', 'y']);
  }
  expect(sent).not.toContain('KvReadChanges');
});

test('the watch of a quiet range outlives the collection of its history', async () => {
  await using scene = await start(1);
  const { cluster, items, take, watched } = scene;
  const watch = watched.watch({ prefix: 'quiet/' });
  await take(watch, 1);
  const next = watch.next();
  await cluster.sleep(5_000);
  await cluster.run(items.put('loud', 1));
  await cluster.sleep(1_000);
  await cluster.run(cluster.createTransactionClient('collector').collect(3_000));
  await cluster.orders.split(borderAt('m'));
  await cluster.run(items.put('quiet/1', 1));
  expect((await cluster.run(next)).value).toMatchObject({ type: 'put', key: 'quiet/1' });
});

test('a transaction whose client dies after its locks reaches the watch, before later changes', async () => {
  await using scene = await start(1);
  const { cluster, items, take, watched } = scene;
  await cluster.orders.split(borderAt('m'));
  await cluster.sleep(1_000);
  const watch = watched.watch();
  await take(watch, 1);
  const dying = cluster.createTransactionClient('dying', { through: intercepting('KvCommit', async () => lostAnswer) });
  await cluster.run(dying.collection('items').batch(['a', 'z'].map((key) => ({ type: 'put', key, value: 1 }))));
  await cluster.run(items.put('b', 1));
  expect(await take(watch, 3)).toEqual(['a', 'z', 'b']);
});

test('a store keeps a bounded part of the changes for a client that does not read, and the watch misses none', async () => {
  let readOn = Promise.resolve();
  let largestBytes = 0;
  await using scene = await start(1, (inner) => ({
    attempt: (...call) => inner.attempt(...call),
    stream(...call) {
      const stream = inner.stream(...call);
      const next = async () => {
        const event = await readOn.then(() => stream.next());
        const { changes = [] } = event.type === 'message' ? (event.message as kvrpcpb.FeedMessage) : {};
        largestBytes = Math.max(largestBytes, changes.length * 200_000);
        return event;
      };
      return { next, close: () => stream.close() };
    },
    doubt: (storeId) => inner.doubt(storeId),
    close: () => inner.close(),
  }));
  const { cluster, items, sent, take, watched } = scene;
  const watch = watched.watch();
  await take(watch, 1);
  readOn = cluster.clock.timers.sleep(2_000);
  const keys = Array.from({ length: 40 }, (_, at) => `key ${at}`);
  for (const key of keys)
    await cluster.run(items.put(key, 'x'.repeat(200_000)).then(() => cluster.clock.timers.sleep(10)));
  expect(await take(watch, keys.length)).toEqual(keys);
  expect(largestBytes).toBeLessThan(2_500_000);
  expect(sent.filter((name) => name === 'ReadFeed' || name === 'KvReadChanges').slice(0, 2)).toEqual([
    'ReadFeed',
    'KvReadChanges',
  ]);
});

test('a watch polls a store of an earlier version', async () => {
  const earlier = intercepting('KvAwaitChange', (send, _count, request) => {
    Object.assign(request as object, { subscription: undefined });
    return send();
  });
  await using scene = await start(1, earlier);
  const { cluster, items, sent, take, watched } = scene;
  const watch = watched.watch();
  await take(watch, 1);
  for (const key of ['a', 'b']) {
    const next = take(watch, 1, 5_100);
    void cluster.clock.timers.sleep(5_000).then(() => items.put(key, 1));
    expect(await next).toEqual([key]);
  }
  expect(sent).not.toContain('ReadFeed');
  expect(sent.length).toBeLessThan(25);
});
