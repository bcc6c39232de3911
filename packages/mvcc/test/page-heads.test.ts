import { dataKey, MemoryEngine } from '@flotilla/engine';
import { kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import { SimulatedWorld } from '@flotilla/runtime';
import { clusterKeyOf, versionKeyOf } from '@flotilla/txn-format';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { createEngineRegionStorage, type RegionStorage, TransactionStore } from '../src/index.ts';
import { defaultTransactionLimits } from '../src/limits.ts';
import { PageHeads } from '../src/memory/page-heads.ts';
import { recordsOf } from '../src/records/engine-records.ts';
import { noHead } from '../src/records/head-record.ts';
import { emptyContext } from '../src/region-steps.ts';
import type { RegionView } from '../src/region-storage.ts';

const keyOf = (n: number) => Buffer.from(`k${String(n).padStart(4, '0')}`);
const headOf = (n: number) => Buffer.from(`head ${n}`);

/** Every third stored key also has a version of the former layout behind its head. */
async function openPage(stored: readonly number[], probedRows = 64) {
  const engine = new MemoryEngine();
  const batch = engine.batch();
  for (const n of stored) {
    batch.put(dataKey('write', clusterKeyOf(keyOf(n))), headOf(n));
    if (n % 3 === 0) batch.put(dataKey('write', versionKeyOf(clusterKeyOf(keyOf(n)), 7n)), Buffer.from('version'));
  }
  await engine.write(batch, { sync: false });
  const plain = (createEngineRegionStorage(engine).view(emptyContext) as { readonly value: RegionView }).value;
  const counts = { lookedUp: 0 };
  const view: RegionView = {
    ...plain,
    snapshot: () => recordsOf(engine.snapshot(), plain),
    getMany(family, keys) {
      counts.lookedUp += keys.length;
      return engine.getMany(keys.map((key) => dataKey(family, key)));
    },
  };
  const limits = { ...defaultTransactionLimits, keysPerHeadRead: 1, probedRows, firstPageRecords: 4 * probedRows };
  return { counts, heads: new PageHeads({ limits, view: () => view, onClosed() {} }) };
}

test('a page has the head or the absence of each of its keys, however they lie among the stored ones', async () => {
  const numbers = fc.uniqueArray(fc.nat(60), { maxLength: 50, size: 'max' });
  const property = fc.asyncProperty(numbers, numbers, fc.integer({ min: 1, max: 9 }), async (stored, asked, probed) => {
    const { heads } = await openPage(stored, probed);
    await heads.read(asked.toSorted((a, b) => a - b).map(keyOf));
    for (const n of asked) {
      const head = heads.get(keyText(keyOf(n)));
      if (stored.includes(n)) expect(Buffer.from(head as Uint8Array)).toEqual(headOf(n));
      else expect(head).toBe(noHead);
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 200 });
});

test('dense keys are passed, and scattered keys are looked up', async () => {
  const stored = Array.from({ length: 2_000 }, (_, n) => n);
  const { counts, heads } = await openPage(stored);
  await heads.read(stored.slice(0, 500).map(keyOf));
  expect(counts.lookedUp).toBe(0);
  await heads.read(stored.filter((n) => n % 100 === 0).map(keyOf));
  expect(counts.lookedUp).toBe(19);
});

test('in a range without heads too, a key stays out once it is written, and all do once the page is closed', async () => {
  const { heads } = await openPage([1, 9]);
  const known = () => [1, 2, 3, 4, 9].filter((n) => heads.get(keyText(keyOf(n))) === noHead);
  const reading = heads.read([2, 3, 4].map(keyOf));
  heads.noteWritten([keyText(keyOf(3))]);
  await reading;
  expect(known()).toEqual([2, 4]);
  heads[Symbol.dispose]();
  expect(known()).toEqual([]);
});

test('a key that is written during the read stays out', async () => {
  const { heads } = await openPage([1, 2]);
  const names = [1, 2, 3].map((n) => keyText(keyOf(n)));
  const reading = heads.read([1, 2, 3].map(keyOf));
  heads.noteWritten(names.slice(1));
  await reading;
  expect(names.map((name) => heads.get(name) !== undefined)).toEqual([true, false, false]);
});

/** A store whose commands and single reads of heads are counted, with keys that were put and then deleted. */
async function withDeletedKeys(keys: readonly Uint8Array[]) {
  const inner = createEngineRegionStorage(new MemoryEngine());
  const seen = { singleReads: 0, largestCommand: 0 };
  const storage: RegionStorage = {
    ...inner,
    view(context) {
      const { value } = inner.view(context) as { readonly value: RegionView };
      const get: RegionView['get'] = (family, key) => {
        if (family === 'write') seen.singleReads += 1;
        return value.get(family, key);
      };
      return { type: 'done', value: { ...value, get } };
    },
    write(context, term, changes) {
      const bytes = changes.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0);
      seen.largestCommand = Math.max(seen.largestCommand, bytes);
      return inner.write(context, term, changes);
    },
  };
  const runtime = new SimulatedWorld(1).createRuntime('store');
  const store = new TransactionStore({ storage, runtime });
  const collect = (safePoint: bigint) => store.gc(kvrpcpb.GcRequest.create({ safePoint }));
  await collect(1n);
  for (const [at, op] of [kvrpcpb.Op.Put, kvrpcpb.Op.Del].entries()) {
    const mutations = keys.map((key) => kvrpcpb.Mutation.create({ op, key, value: Buffer.alloc(at ? 0 : 2_000) }));
    const fields = {
      mutations,
      primaryLock: keys[0] as Uint8Array,
      startVersion: BigInt(100 + 100 * at),
      tryOnePc: true,
    };
    await store.prewrite(kvrpcpb.PrewriteRequest.create(fields));
  }
  Object.assign(seen, { singleReads: 0, largestCommand: 0 });
  await collect(1_000n);
  expect(store.stats().collectedKeys).toBe(keys.length);
  return seen;
}

test('a garbage collection reads the heads of deleted keys together', async () => {
  const { singleReads } = await withDeletedKeys(Array.from({ length: 400 }, (_, n) => keyOf(n)));
  expect(singleReads).toBeLessThan(40);
});

test('the collection of the longest keys fits into raft entries', async () => {
  const keys = Array.from({ length: 400 }, (_, n) => Buffer.concat([Buffer.alloc(8_000, 'k'), keyOf(n)]));
  expect((await withDeletedKeys(keys)).largestCommand).toBeLessThan(4 * 1024 * 1024);
});
