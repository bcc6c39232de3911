import { MemoryEngine } from '@flotilla/engine';
import { kvrpcpb } from '@flotilla/protocol';
import { SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { createEngineRegionStorage } from '../src/engine-region-storage.ts';
import { defaultTransactionLimits as limits } from '../src/limits.ts';
import { TombstoneRuns } from '../src/memory/tombstone-runs.ts';
import { createShortcutHits } from '../src/transaction-stats.ts';
import { TransactionStore } from '../src/transaction-store.ts';

const keyOf = (at: number) => Buffer.from(`job/${String(at).padStart(5, '0')}`);

test.each([false, true])(
  'a scan passes deleted keys once, and still finds a key that comes back (reverse: %s)',
  async (reverse) => {
    const inner = createEngineRegionStorage(new MemoryEngine());
    let lookups = 0;
    const snapshot: typeof inner.snapshot = async (context) => {
      const opened = await inner.snapshot(context);
      if (opened.type === 'refused') return opened;
      const getSync: typeof opened.value.getSync = (family, key) => {
        lookups += 1;
        return opened.value.getSync(family, key);
      };
      return { type: 'done', value: { ...opened.value, getSync } };
    };
    const store = new TransactionStore({
      storage: { ...inner, snapshot },
      runtime: new SimulatedWorld(1).createRuntime('s'),
      limits: { lockedKeys: 0 },
    });
    const write = (startVersion: bigint, op: kvrpcpb.Op, numbers: number[]) => {
      const mutations = numbers.map((at) => kvrpcpb.Mutation.create({ op, key: keyOf(at) }));
      return store.prewrite(
        kvrpcpb.PrewriteRequest.create({ mutations, primaryLock: keyOf(0), startVersion, tryOnePc: true }),
      );
    };
    const first = async (version: bigint) => {
      const { pairs } = await store.scan(
        kvrpcpb.ScanRequest.create({ startKey: Buffer.from('job/'), limit: 1, version, reverse }),
      );
      return Buffer.from(pairs[0]?.key ?? []);
    };
    const numbers = Array.from({ length: 2_000 }, (_, at) => at);
    const left = reverse ? 0 : 1_999;
    await write(10n, kvrpcpb.Op.Put, numbers);
    await write(
      20n,
      kvrpcpb.Op.Del,
      numbers.filter((at) => at !== left),
    );
    expect(await first(30n)).toEqual(keyOf(left));
    lookups = 0;
    expect(await first(31n)).toEqual(keyOf(left));
    expect(lookups).toBe(1);
    expect(await first(15n)).toEqual(keyOf(1_999 - left));
    await write(40n, kvrpcpb.Op.Put, [700]);
    expect(await first(50n)).toEqual(keyOf(700));
    await write(60n, kvrpcpb.Op.Del, [700]);
    expect(await first(70n)).toEqual(keyOf(left));
  },
);

test('a key that is written while a scan is under way is not taken for deleted', () => {
  const tombstones = new TombstoneRuns(limits, createShortcutHits());
  const recorder = tombstones.record();
  tombstones.cut(['m']);
  recorder.add({ from: 'a', to: 'z', since: 1n, keys: 9 });
  expect([tombstones.skip('a', 2n, false), tombstones.skip('z', 2n, true)]).toEqual(['m', 'm\0']);
});

test('a reverse scan keeps to its range when a run reaches back to the first key', async () => {
  const storage = createEngineRegionStorage(new MemoryEngine());
  const store = new TransactionStore({ storage, runtime: new SimulatedWorld(1).createRuntime('s') });
  const write = (startVersion: bigint, op: kvrpcpb.Op, length: number) => {
    const mutations = Array.from({ length }, (_, at) => kvrpcpb.Mutation.create({ op, key: keyOf(at) }));
    return store.prewrite(
      kvrpcpb.PrewriteRequest.create({ mutations, primaryLock: keyOf(0), startVersion, tryOnePc: true }),
    );
  };
  const found = async (range: Partial<kvrpcpb.ScanRequest>) =>
    (await store.scan(kvrpcpb.ScanRequest.create({ ...range, limit: 10, version: 30n }))).pairs.length;
  await write(10n, kvrpcpb.Op.Put, 42);
  await write(20n, kvrpcpb.Op.Del, 40);
  expect(await found({})).toBe(2);
  expect(await found({ endKey: keyOf(30), reverse: true })).toBe(0);
  expect(await found({ startKey: keyOf(10), endKey: keyOf(30), reverse: true })).toBe(0);
  expect(await found({ endKey: keyOf(41), reverse: true })).toBe(1);
  expect(store.stats().shortcutHits?.deadRanges).toBeGreaterThan(0);
});
