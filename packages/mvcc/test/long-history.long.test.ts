import { MemoryEngine } from '@flotilla/engine';
import { kvrpcpb } from '@flotilla/protocol';
import { collectionPrefix } from '@flotilla/region';
import { createSeededRandom, SimulatedWorld } from '@flotilla/runtime';
import { storedValue } from '@flotilla/txn-format';
import { expect, test } from 'vitest';
import { createEngineRegionStorage, type RegionStorage, TransactionStore } from '../src/index.ts';
import { rewriteInFormerLayout } from './former-layout.ts';

const { Op } = kvrpcpb;
const text = (bytes: Uint8Array) => Buffer.from(bytes).toString();

/** A store that counts the records that it reads: one by one on its thread, and in pages of snapshots. */
function countingStore(walkedVersions?: number, engine = new MemoryEngine()) {
  const inner = createEngineRegionStorage(engine);
  const reads = { single: 0, paged: 0 };
  const storage: RegionStorage = {
    ...inner,
    view(context) {
      const seen = inner.view(context);
      if (seen.type === 'refused') return seen;
      const get: typeof seen.value.get = (...args) => {
        reads.single += 1;
        return seen.value.get(...args);
      };
      return { ...seen, value: { ...seen.value, get } };
    },
    async snapshot(context) {
      const opened = await inner.snapshot(context);
      if (opened.type === 'refused') return opened;
      const scan: typeof opened.value.scan = async (...args) => {
        const page = await opened.value.scan(...args);
        reads.paged += page.length;
        return page;
      };
      const getSync: typeof opened.value.getSync = (...args) => {
        reads.single += 1;
        return opened.value.getSync(...args);
      };
      return { ...opened, value: { ...opened.value, scan, getSync } };
    },
  };
  const runtime = new SimulatedWorld(1).createRuntime('s');
  const limits = walkedVersions === undefined ? {} : { walkedVersions };
  const store = new TransactionStore({ storage, runtime, limits });
  return {
    store,
    async readsOf(work: () => Promise<unknown>) {
      Object.assign(reads, { single: 0, paged: 0 });
      await work();
      return { ...reads };
    },
    /** Commits under a pessimistic lock, which allows any commit timestamp after the start. */
    async commit(name: string, op: kvrpcpb.Op, value: string, startVersion: bigint, commitVersion: bigint) {
      const key = Buffer.from(name);
      const base = { primaryLock: key, startVersion, keys: [key] };
      await store.pessimisticLock(kvrpcpb.PessimisticLockRequest.create({ ...base, forUpdateTs: 1n << 40n }));
      const mutations = [kvrpcpb.Mutation.create({ op, key, value: Buffer.from(value), pessimistic: true })];
      await store.prewrite(kvrpcpb.PrewriteRequest.create({ ...base, mutations }));
      expect((await store.commit(kvrpcpb.CommitRequest.create({ ...base, commitVersion }))).error).toBeUndefined();
    },
    async get(name: string, version: bigint) {
      const answer = await store.get(kvrpcpb.GetRequest.create({ key: Buffer.from(name), version }));
      expect(answer.error).toBeUndefined();
      return answer.notFound ? undefined : text(answer.value);
    },
    async scan(version: bigint, reverse: boolean, limit = 10) {
      const { pairs } = await store.scan(kvrpcpb.ScanRequest.create({ version, reverse, limit }));
      return pairs.map(({ key, value }) => `${text(key)}=${text(value)}`);
    },
    async commitOf(name: string, lockTs: bigint) {
      const request = { primaryKey: Buffer.from(name), lockTs, failIfNotExist: true };
      return (await store.checkTxnStatus(kvrpcpb.CheckTxnStatusRequest.create(request))).commitVersion;
    },
  };
}

test.each([false, true])(
  'the cost of a read does not grow with the versions of its key; upgraded: %s',
  async (isUpgraded) => {
    const engine = new MemoryEngine();
    const writer = countingStore(undefined, engine);
    for (const key of ['guard', 'hot', 'quiet']) await writer.commit(key, Op.Put, 'first', 1n, 2n);
    for (let start = 10n; start < 4_010n; start += 2n) {
      await writer.commit('hot', Op.Put, String(start), start, start + 1n);
      await writer.commit('guard', Op.Lock, '', start, start + 1n);
    }
    if (!isUpgraded) await rewriteInFormerLayout(engine);
    const { commit, get, readsOf, scan } = countingStore(undefined, engine);
    const pairs = ['guard=first', 'hot=2000', 'quiet=first'];
    const cases = [
      async () => expect(await get('hot', 2_001n)).toBe('2000'),
      async () => expect(await get('guard', 2_001n)).toBe('first'),
      async () => expect(await get('guard', 9_000n)).toBe('first'),
      async () => expect(await scan(2_001n, false)).toEqual(pairs),
      async () => expect(await scan(2_001n, true)).toEqual(pairs.toReversed()),
      () => commit('guard', Op.Lock, '', 9_000n, 9_001n),
    ];
    for (const [index, work] of cases.entries()) {
      const { paged, single } = await readsOf(work);
      expect(single + paged, `case ${index}`).toBeLessThan(200);
    }
  },
);

test("an old transaction's fate is searched for beside the thread, and only once", async () => {
  const { commit, commitOf, readsOf } = countingStore();
  for (let start = 10n; start < 2_010n; start += 2n) await commit('hot', Op.Put, '', start, start + 1n);
  const found = await readsOf(async () => expect(await commitOf('hot', 10n)).toBe(11n));
  expect(found.single + found.paged).toBeLessThan(300);
  const askAbsent = () => readsOf(async () => expect(await commitOf('hot', 5n)).toBe(0n));
  expect((await askAbsent()).single).toBeLessThan(300);
  expect((await askAbsent()).paged).toBe(0);
  await commit('hot', Op.Put, '', 5n, 3_000n);
  for (let start = 3_010n; start < 3_410n; start += 2n) await commit('hot', Op.Put, '', start, start + 1n);
  expect(await commitOf('hot', 5n)).toBe(3_000n);
});

test.each(['ascending', 'descending'])(
  'repetitions of writes to one key, %s, read each version about once',
  async (order) => {
    const { readsOf, store } = countingStore();
    const key = Buffer.concat([collectionPrefix('counters'), Buffer.from('hot')]);
    const request = {
      key,
      op: kvrpcpb.EntryOp.IncrementEntry,
      increment: 1,
      value: storedValue(new Uint8Array(0), undefined),
    };
    const increment = (startTs: bigint, isRepeated: boolean) =>
      store.entries.write(kvrpcpb.WriteEntryRequest.create({ ...request, startTs, isRepeated }));
    const count = 2_000;
    const starts = Array.from({ length: count }, (_, at) => BigInt(10 + at));
    if (order === 'descending') starts.reverse();
    // The first copies of every other write were lost.
    const applied = starts.filter((start) => start % 2n === 0n);
    await store.get(kvrpcpb.GetRequest.create({ key, version: 10_000n }));
    const firsts = await Promise.all(applied.map((start) => increment(start, false)));
    const { paged, single } = await readsOf(async () => {
      const answers = await Promise.all(starts.map((start) => increment(start, true)));
      expect(answers.filter((_, at) => starts[at]! % 2n === 0n)).toEqual(firsts);
      expect(new Set(answers.map(({ number }) => number))).toEqual(new Set(starts.map((_, at) => at + 1)));
    });
    expect(paged).toBeLessThan(2 * count);
    // Each step walks the newest versions, and an increment that was applied is told its number.
    expect(single).toBeLessThan(4 * count);
  },
);

test.each([1, 3, 128])('random histories read as a model does, with %i versions walked', async (walked) => {
  for (let seed = 1; seed <= (process.env['FLOTILLA_SOAK'] === '0' ? 4 : 12); seed += 1) {
    const random = createSeededRandom(seed);
    // The records get the former layout never, once, twice or again and again.
    const stepsPerRewrite = [Infinity, 200, 110, 20][seed % 4]!;
    const engine = new MemoryEngine();
    let { commit, commitOf, get, scan, store } = countingStore(walked, engine);
    const keys = ['a', 'b', 'c'];
    const model: { key: string; op: kvrpcpb.Op; value: string; start: bigint; at: bigint }[] = [];
    const lockShare = random.fraction();
    let safePoint = 0n;
    const valueAt = (key: string, version: bigint) => {
      const data = model.filter((one) => one.key === key && one.at <= version && one.op !== Op.Lock);
      const newest = data.toSorted((left, right) => Number(left.at - right.at)).at(-1);
      return newest?.op === Op.Put ? newest.value : undefined;
    };
    for (let step = 1; step <= 300; step += 1) {
      const now = BigInt(step * 1_000);
      const key = keys[random.integer(0, keys.length)]!;
      const op = random.fraction() < lockShare ? Op.Lock : random.fraction() < 0.2 ? Op.Del : Op.Put;
      const value = String(step).padEnd(random.fraction() < 0.1 ? 2_000 : 0, '.');
      // Some commits come out of order.
      const back = random.fraction() < 0.1 ? BigInt(random.integer(0, 20) * 1_000) : 0n;
      const start = (now - back > safePoint ? now - back : now) + BigInt(2 * step);
      await commit(key, op, value, start, start + 1n);
      model.push({ key, op, value, start, at: start + 1n });
      if (random.fraction() < 0.1) {
        await store.batchRollback(kvrpcpb.BatchRollbackRequest.create({ keys: [Buffer.from(key)], startVersion: now }));
      }
      if (random.fraction() < 0.01 && now - 50_000n > safePoint) {
        safePoint = now - 50_000n;
        await store.gc(kvrpcpb.GcRequest.create({ safePoint }));
      }
      if (step % stepsPerRewrite === 0) {
        await rewriteInFormerLayout(engine);
        ({ commit, commitOf, get, scan, store } = countingStore(walked, engine));
      }
      if (step % 5 !== 0) continue;
      const version = BigInt(random.integer(Number(safePoint), Number(now) + 2_000));
      const where = `seed ${seed}, step ${step}`;
      expect(await get(key, version), where).toBe(valueAt(key, version));
      const pairs = keys.flatMap((one) =>
        valueAt(one, version) === undefined ? [] : `${one}=${valueAt(one, version)}`,
      );
      const limit = random.integer(1, 4);
      expect(await scan(version, false, limit), where).toEqual(pairs.slice(0, limit));
      expect(await scan(version, true, limit), where).toEqual(pairs.toReversed().slice(0, limit));
      const asked = model[random.integer(0, model.length)]!;
      if (asked.start > safePoint) expect(await commitOf(asked.key, asked.start), where).toBe(asked.at);
    }
  }
});

test('a commit at the timestamp of an earlier one leaves the older versions in reach', async () => {
  const { commit, get } = countingStore();
  await commit('a', Op.Put, 'old', 1n, 2n);
  await commit('a', Op.Put, 'replaced', 3n, 9n);
  await commit('a', Op.Put, 'new', 4n, 9n);
  expect([await get('a', 5n), await get('a', 9n)]).toEqual(['old', 'new']);
});

test('a collection reads no head of a key whose history is all younger than the safe point', async () => {
  const { commit, readsOf, store } = countingStore();
  const collect = (safePoint: bigint) => readsOf(() => store.gc(kvrpcpb.GcRequest.create({ safePoint })));
  for (let key = 0; key < 100; key += 1) {
    for (const start of [100n, 200n]) await commit(`key ${key}`, Op.Put, 'value', start, start + 1n);
  }
  // A leader's first collection passes all heads.
  await collect(10n);
  expect((await collect(20n)).single).toBeLessThan(10);
  await collect(300n);
  expect(store.stats().collectedKeys).toBe(100);
});
