import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { eventually } from '../../../test-harness/test/until.ts';
import { type CoordinationBackend, openEtcdBackend, type Watch, type WatchEvent } from '../../src/index.ts';
import { type EtcdProcess, isEtcdInstalled, startEtcd } from './etcd-process.ts';
import { TcpProxy } from './tcp-proxy.ts';

const runtime = createSystemRuntime({ logger: silentLogger });

/** The revisions of a watch's events, up to `last`. */
async function revisionsOf(watch: Watch, last: bigint): Promise<bigint[]> {
  const revisions: bigint[] = [];
  while (revisions.at(-1) !== last) {
    const { value } = await watch.next();
    if (value.type !== 'progress') revisions.push(...value.events.map(({ kv }: WatchEvent) => kv.modRevision));
  }
  return revisions;
}

describe.skipIf(!isEtcdInstalled())('the watches of a backend, on an etcd that allows eight streams', () => {
  let etcd: EtcdProcess;
  let proxy: TcpProxy;
  let backend: CoordinationBackend;

  const put = async (key: string, bytes = 1) =>
    (await backend.put({ key: Buffer.from(key), value: Buffer.alloc(bytes) })).revision;
  const expectCounts = (counts: object) => eventually(async () => expect(await etcd.watchCounts()).toEqual(counts));
  async function established(key: string): Promise<Watch> {
    const watch = backend.watch({ key: Buffer.from(key) });
    expect((await watch.next()).value).toMatchObject({ type: 'progress' });
    return watch;
  }

  beforeAll(async () => {
    etcd = await startEtcd({ args: ['--max-concurrent-streams', '8'] });
    proxy = await TcpProxy.open(etcd.endpoint);
  });
  afterAll(async () => {
    await proxy.close();
    await etcd.stop();
  });
  beforeEach(() => {
    backend = openEtcdBackend({ endpoints: [proxy.endpoint], requestTimeoutMs: 30_000, runtime });
  });
  afterEach(async () => {
    await backend.close();
    await expectCounts({ streams: 0, watches: 0 });
  });

  test('share one stream, get their own events, are cancelled one by one, and resume together', async () => {
    const keys = Array.from({ length: 200 }, (_, at) => `many/${at % 10}`);
    const watches = await Promise.all(keys.map(established));
    await expectCounts({ streams: 1, watches: 200 });
    await Promise.all(watches.splice(100).map((watch) => watch.close()));
    await expectCounts({ streams: 1, watches: 100 });
    const before = await Promise.all(keys.slice(0, 10).map((key) => put(key)));
    proxy.cut();
    await backend.ping();
    const after = await Promise.all(keys.slice(0, 10).map((key) => put(key)));
    for (const [at, watch] of watches.entries())
      expect(await revisionsOf(watch, after[at % 10]!)).toEqual([before[at % 10], after[at % 10]]);
    await expectCounts({ streams: 1, watches: 100 });
  });

  test('leave nothing behind if they are closed before the server has created them', async () => {
    const kept = await established('early');
    const closed = Array.from({ length: 5 }, () => backend.watch({ key: Buffer.from('other') }));
    const later = established('later');
    await new Promise(setImmediate);
    await Promise.all(closed.map((watch) => watch.close()));
    const watch = await later;
    await put('other');
    for (const [key, one] of [['later', watch] as const, ['early', kept] as const]) {
      const revision = await put(key);
      expect(await revisionsOf(one, revision)).toEqual([revision]);
    }
    await expectCounts({ streams: 1, watches: 2 });
  });

  test('end alone if they are compacted or refused', async () => {
    await put('old');
    await backend.compact(await put('old'));
    const key = Buffer.from('old');
    const bystander = await established('bystander');
    const updates = await Array.fromAsync(backend.watch({ key, startRevision: 1n }));
    expect(updates.at(-1)).toMatchObject({ type: 'compacted' });
    for (const request of [{ key, end: Buffer.from('a') }, { key: Buffer.alloc(3_000_000, 1) }])
      await expect(backend.watch(request).next()).rejects.toMatchObject({ code: 'invalidArgument' });
    const revision = await put('bystander');
    expect(await revisionsOf(bystander, revision)).toEqual([revision]);
    await expectCounts({ streams: 1, watches: 1 });
  });

  test('are not held up by one whose reader rests, and that one misses nothing', async () => {
    const [slow, quick] = [await established('large'), await established('large')];
    const revisions: bigint[] = [];
    for (let count = 0; count < 30; count += 1) {
      const revision = await put('large', 200_000);
      revisions.push(revision);
      expect(await revisionsOf(quick, revision)).toEqual([revision]);
    }
    // The server keeps the events for the resting reader, and not this process.
    await expectCounts({ streams: 1, watches: 1 });
    expect(await revisionsOf(slow, revisions.at(-1)!)).toEqual(revisions);
  });

  test('get progress beside a watch that never falls quiet', async () => {
    const [idle, busy] = [await established('idle'), await established('busy')];
    const revisions = [await put('busy')];
    idle.requestProgress();
    let progress: bigint | undefined;
    void idle.next().then(({ value }) => (progress = value.revision));
    const seen: bigint[] = await revisionsOf(busy, revisions[0]!);
    while (progress === undefined) {
      revisions.push(await put('busy'));
      seen.push(...(await revisionsOf(busy, revisions.at(-1)!)));
    }
    expect(progress).toBeGreaterThanOrEqual(revisions[0]!);
    expect(seen).toEqual(revisions);
  });
});
