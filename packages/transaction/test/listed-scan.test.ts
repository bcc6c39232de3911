import { MemoryEngine } from '@flotilla/engine';
import { kvrpcpb } from '@flotilla/protocol';
import { collectionPrefix, keyText, successorOf } from '@flotilla/region';
import { createSeededRandom, SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { storedValue } from '../src/entry-value.ts';
import { createEngineRegionStorage, TransactionStore } from '../src/store/index.ts';
import { defaultTransactionLimits as limits } from '../src/store/limits.ts';
import { KeyLists } from '../src/store/memory/key-lists.ts';

const { Del, Put } = kvrpcpb.Op;
const keyOf = (at: number) => Buffer.concat([collectionPrefix('ships'), Buffer.from(String(10_000 + at))]);
const numbers = (count: number, from = 0) => Array.from({ length: count }, (_, at) => from + at);

function createStore() {
  const inner = createEngineRegionStorage(new MemoryEngine());
  const database = { scans: 0, meanwhile: async (): Promise<unknown> => undefined };
  const snapshot: typeof inner.snapshot = async (context) => {
    const opened = await inner.snapshot(context);
    if (opened.type === 'refused') return opened;
    const scan: typeof opened.value.scan = async (family, range) => {
      database.scans += 1;
      await database.meanwhile();
      return opened.value.scan(family, range);
    };
    return { type: 'done', value: { ...opened.value, scan } };
  };
  const runtime = new SimulatedWorld(1).createRuntime('store');
  const store = new TransactionStore({ storage: { ...inner, snapshot }, runtime, limits: { walkedVersions: 4 } });
  const write = (startVersion: bigint, op: kvrpcpb.Op, keys: number[], tryOnePc = true) => {
    const value = storedValue(String(startVersion), undefined);
    const mutations = keys.map((at) => kvrpcpb.Mutation.create({ op, key: keyOf(at), value }));
    return store.prewrite(kvrpcpb.PrewriteRequest.create({ mutations, primaryLock: keyOf(0), startVersion, tryOnePc }));
  };
  /** Without `mayStop` no list is used. */
  const scan = async (version: bigint, { from = 0, limit = 5_000, mayStop = true, to = 9_000 } = {}) => {
    const found: string[] = [];
    for (let startKey: Uint8Array = keyOf(from); ; ) {
      const { pairs, resumeKey } = await store.scan(
        kvrpcpb.ScanRequest.create({ startKey, endKey: keyOf(to), limit, version, mayStop }),
      );
      for (const { commitTs, error, key, value } of pairs)
        found.push(`${keyText(key)} ${error?.locked?.lockVersion} ${keyText(value)} ${commitTs}`);
      if (resumeKey.length === 0 && pairs.length < limit) return found;
      startKey = successorOf(resumeKey.length > 0 ? resumeKey : pairs.at(-1)!.key);
    }
  };
  return { database, scan, store, write };
}

test('a second scan passes no versions, and has the keys that came during the first scan and after it', async () => {
  const { database, scan, write } = createStore();
  await write(10n, Put, numbers(1_500, 2));
  database.meanwhile = () => write(30n, Put, [0]);
  expect(await scan(20n)).toHaveLength(1_500);
  await write(40n, Put, [1, 7, 8_000]);
  database.scans = 0;
  const listed = await scan(50n);
  expect([listed.length, database.scans]).toEqual([1_503, 0]);
  expect(listed).toEqual(await scan(50n, { mayStop: false }));
});

test.each([1, 2, 3, 4])('scans of any range and age find by lists what they find without (seed %i)', async (seed) => {
  const random = createSeededRandom(seed);
  const { scan, store, write } = createStore();
  for (let now = 1_000n; now < 2_500n; now += 10n) {
    const keys = numbers(random.integer(1, now % 100n === 0n ? 50 : 4), random.integer(0, 60));
    // A deletion leaves no lock here: on an absent key that lock changes no result, and a list rightly passes it.
    const op = random.integer(0, 3) === 0 ? Del : Put;
    await write(now, op, keys, op === Del || random.integer(0, 3) > 0);
    const version = now + 5n - BigInt(random.integer(0, 3) === 0 ? random.integer(0, 600) : 0);
    const range = { from: random.integer(0, 40), to: random.integer(30, 120), limit: random.integer(3, 40) };
    expect(await scan(version, range)).toEqual(await scan(version, { ...range, mayStop: false }));
    await store.commit(
      kvrpcpb.CommitRequest.create({ keys: keys.map(keyOf), startVersion: now, commitVersion: now + 6n }),
    );
  }
});

test('the oldest list goes when the lists of all regions have too many keys', () => {
  const lists = new KeyLists({ ...limits, listedKeys: 24 });
  const leaders = [{}, {}] as const;
  const kept = () => leaders.map((leader) => lists.find(leader, 'b', 1n)?.names.join(''));
  for (const leader of leaders) lists.add(leader, { from: 'a', to: 'z', since: 1n, names: [...'abde'] }, []);
  expect(kept()).toEqual(['abde', 'abde']);
  lists.noteWritten(leaders[1], ['c']);
  expect(kept()).toEqual([undefined, 'abcde']);
});
