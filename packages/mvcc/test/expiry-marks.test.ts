// Entries that expire have marks among the locks. These tests count the records of that family which a leader reads.
import { dataRange, MemoryEngine } from '@flotilla/engine';
import { flotillapb, kvrpcpb, metapb } from '@flotilla/protocol';
import { collectionPrefix } from '@flotilla/region';
import { SimulatedWorld } from '@flotilla/runtime';
import { storedValue } from '@flotilla/txn-format';
import { expect, onTestFinished, test } from 'vitest';
import { createEngineRegionStorage, type TransactionLimits, TransactionStore } from '../src/index.ts';

const sessions = 1_024;
const dayMs = 86_400_000;
const regionEpoch = { version: 1, confVer: 1 };
const context = kvrpcpb.Context.create({ regionId: 1, regionEpoch });
const prefix = collectionPrefix('sessions');
const keyOf = (name: string | number) => Buffer.concat([prefix, Buffer.from(String(name).padStart(4, '0'))]);
const nameOf = ({ key }: kvrpcpb.LockInfo) => Buffer.from(key.subarray(prefix.length)).toString();

/** A new leader of a region in which an earlier one has written the sessions, and has locked two of them. */
async function electLeader(limits: Partial<TransactionLimits> = {}, ttlMsOf = (_session: number) => dayMs) {
  const world = new SimulatedWorld(1);
  const runtime = world.createRuntime('store');
  const engine = new MemoryEngine();
  const inner = createEngineRegionStorage(engine);
  const read = { records: 0, afterSnapshot: async (): Promise<unknown> => undefined };
  const snapshot: typeof inner.snapshot = async (of) => {
    const opened = await inner.snapshot(of);
    if (opened.type === 'refused') return opened;
    await read.afterSnapshot();
    const scan: typeof opened.value.scan = async (family, range) => {
      const page = await opened.value.scan(family, range);
      if (family === 'lock') read.records += page.length;
      return page;
    };
    return { type: 'done', value: { ...opened.value, scan } };
  };
  let store = new TransactionStore({ storage: inner, runtime });
  const prewrite = async (names: readonly (string | number)[], startVersion: bigint, tryOnePc = false) => {
    const mutations = names.map((name) => {
      const value = storedValue('user', runtime.clock.wallMs() + ttlMsOf(Number(name)));
      return kvrpcpb.Mutation.create({ key: keyOf(name), value });
    });
    const fields = { context, mutations, primaryLock: mutations[0]!.key, startVersion, tryOnePc };
    expect(await store.prewrite(kvrpcpb.PrewriteRequest.create(fields))).toMatchObject({ errors: [] });
  };
  const commit = (names: readonly string[], startVersion: bigint) => {
    const fields = { context, keys: names.map(keyOf), startVersion, commitVersion: startVersion + 1n };
    return store.commit(kvrpcpb.CommitRequest.create(fields));
  };
  await prewrite([...Array(sessions).keys()], 10n, true);
  await prewrite(['0100+', '0900+'], 20n);
  store.close();
  store = new TransactionStore({
    storage: { ...inner, snapshot },
    runtime,
    limits: { lockedKeys: 8, recordsPerStretch: 100, expiryMarksPerPage: 64, ...limits },
  });
  onTestFinished(() => store.close());
  const sweep = () => {
    const region = metapb.Region.create({ id: 1, regionEpoch });
    store.entries.sweepIn([flotillapb.RegionStatus.create({ region, role: flotillapb.RaftRole.Leader, term: 1 })]);
    return world.advance(100);
  };
  /** The requests of a garbage collection. Returns the locks that they have found. */
  const collect = async () => {
    const names: string[] = [];
    for (let startKey: Uint8Array | undefined = new Uint8Array(0); startKey !== undefined;) {
      const fields = { context, startKey, maxVersion: 100n, limit: 256, mayStop: true };
      const answer: kvrpcpb.ScanLocksResponse = await store.scanLocks(kvrpcpb.ScanLocksRequest.create(fields));
      names.push(...answer.locks.map(nameOf));
      startKey = answer.resumeKey;
    }
    expect((await store.gc(kvrpcpb.GcRequest.create({ context, safePoint: 15n }))).regionError).toBeUndefined();
    return names;
  };
  const recordsReadBy = async (work: () => Promise<unknown>) => {
    const before = read.records;
    await work();
    return read.records - before;
  };
  const storedMarks = async () => (await engine.scan(dataRange('lock', Buffer.of(), Buffer.of()))).length - 2;
  return { collect, commit, prewrite, read, recordsReadBy, store, storedMarks, sweep, world };
}

test("after the sweeper's one pass, garbage collections read no mark and find the locks of all leaders", async () => {
  const { collect, commit, prewrite, read, sweep } = await electLeader();
  await sweep();
  await prewrite(['0500+'], 30n);
  expect(await collect()).toEqual(['0100+', '0500+', '0900+']);
  await commit(['0100+', '0900+'], 20n);
  await commit(['0500+'], 30n);
  expect(await collect()).toEqual([]);
  expect(read.records).toBe(sessions + 2);
});

test('nor does a watch, a change of the schema or a resolution without keys read a mark', async () => {
  const { read, store, sweep } = await electLeader();
  await sweep();
  const watched = await store.entries.readChanges(
    kvrpcpb.ReadChangesRequest.create({ context, startKey: keyOf(0), endKey: keyOf(9999), after: 15n, upTo: 50n }),
  );
  expect(watched.errors.map(({ locked }) => nameOf(locked!))).toEqual(['0100+', '0900+']);
  const fenced = await store.entries.fence(
    kvrpcpb.FenceEntriesRequest.create({ context, collection: 'sessions', generation: 0n, version: 40n }),
  );
  expect(fenced.errors.map(({ locked }) => nameOf(locked!))).toEqual(['0100+', '0900+']);
  const { locks } = await store.locksOf(kvrpcpb.ResolveLockRequest.create({ context, startVersion: 20n }));
  expect(locks.map(nameOf)).toEqual(['0100+', '0900+']);
  expect(read.records).toBe(sessions + 2);
});

test('after more locks than a leader keeps, one collection reads the marks and the next does not', async () => {
  const { collect, commit, prewrite, recordsReadBy, sweep } = await electLeader();
  await sweep();
  const many = [...'abcdefghi'].map((letter) => `0300${letter}`);
  await prewrite(many, 30n);
  expect(await collect()).toEqual(['0100+', ...many, '0900+']);
  await commit(many, 30n);
  expect(await recordsReadBy(collect)).toBeGreaterThan(sessions);
  expect(await recordsReadBy(collect)).toBe(0);
  expect(await collect()).toEqual(['0100+', '0900+']);
});

test('a reader that begins behind what the leader knows leaves no gap in that knowledge', async () => {
  const { collect, store } = await electLeader();
  await store.scanLocks(kvrpcpb.ScanLocksRequest.create({ context, startKey: keyOf(500), maxVersion: 100n, limit: 9 }));
  expect(await collect()).toEqual(['0100+', '0900+']);
});

test('a lock that is taken behind the snapshot of a pass is known afterwards', async () => {
  const { collect, prewrite, read, recordsReadBy, sweep } = await electLeader();
  read.afterSnapshot = () => {
    read.afterSnapshot = async () => {};
    return prewrite(['0001+'], 30n);
  };
  await sweep();
  expect(await recordsReadBy(async () => expect(await collect()).toEqual(['0001+', '0100+', '0900+']))).toBe(0);
});

test('known locks come in order, in answers of limited length', async () => {
  const { collect, prewrite, sweep } = await electLeader({ lockedKeys: 1_000, recordsPerStretch: 270 });
  await sweep();
  const many = Array.from({ length: 600 }, (_, at) => `${String(at + 200).padStart(4, '0')}+`);
  await prewrite(many.slice(300), 300n);
  await prewrite(many.slice(100, 300), 200n);
  await prewrite(many.slice(0, 100), 30n);
  expect(await collect()).toEqual(['0100+', ...many.slice(0, 100), '0900+']);
});

test.each([
  ['ascending', (session: number) => session],
  ['scattered', (session: number) => (session * 389) % sessions],
])('while sessions expire in %s order, each costs a bounded number of marks', async (_order, rankOf) => {
  const ttlMsOf = (session: number) => 1_000 * (1 + rankOf(session || 0));
  const { read, storedMarks, sweep, world } = await electLeader({ scheduledExpiries: 4 }, ttlMsOf);
  await sweep();
  const expired = 256;
  await world.advance(1_000 * expired);
  // The first pass cannot know how large the region is, and the last has served only some of its entries.
  expect(read.records).toBeLessThan(2 * sessions + 34 * expired);
  expect(await storedMarks()).toBe(sessions - expired);
});
