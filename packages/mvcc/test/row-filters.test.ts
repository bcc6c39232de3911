import { MemoryEngine } from '@flotilla/engine';
import { kvrpcpb } from '@flotilla/protocol';
import { SimulatedWorld } from '@flotilla/runtime';
import { entryValue, rowsPrefixOf } from '@flotilla/txn-format';
import { expect, test } from 'vitest';
import { createEngineRegionStorage, type TransactionLimits, TransactionStore } from '../src/index.ts';

const settled = () => new Promise((resolve) => setImmediate(resolve));

function createLeader(engine: MemoryEngine, limits: Partial<TransactionLimits> = {}) {
  const inner = createEngineRegionStorage(engine);
  const database = { headsRead: 0, afterSnapshot: async (): Promise<unknown> => undefined };
  const view: typeof inner.view = (context) => {
    const seen = inner.view(context);
    if (seen.type === 'refused') return seen;
    const get: typeof seen.value.get = (family, key) => {
      if (family === 'write') database.headsRead += 1;
      return seen.value.get(family, key);
    };
    return { type: 'done', value: { ...seen.value, get } };
  };
  const snapshot: typeof inner.snapshot = async (context) => {
    const opened = await inner.snapshot(context);
    await database.afterSnapshot();
    return opened;
  };
  const world = new SimulatedWorld(1);
  const store = new TransactionStore({
    storage: { ...inner, view, snapshot },
    runtime: world.createRuntime('store'),
    limits: { rowsBeforeFilter: 2, knownKeys: 0, lockedKeys: 0, ...limits },
  });
  /** Writes a row for each letter, and tells what was in the way, or else how many heads were read. */
  const write = async (letters: string, startVersion: bigint, { index = '1', tryOnePc = true } = {}) => {
    const keys = [...letters].map((letter) => Buffer.concat([rowsPrefixOf('users', index), Buffer.from(letter)]));
    const mutations = keys.map((key) => kvrpcpb.Mutation.create({ key, value: entryValue('k', undefined) }));
    database.headsRead = 0;
    const request = kvrpcpb.PrewriteRequest.create({
      mutations,
      primaryLock: keys[0] as Buffer,
      startVersion,
      tryOnePc,
    });
    const [error] = (await store.prewrite(request)).errors;
    const { headsRead } = database;
    await settled();
    if (error === undefined) return headsRead;
    return error.locked === undefined ? 'conflict' : 'locked';
  };
  /** The first write makes the filter due, and the second begins to load it. */
  const warmUp = async (index = '1') => {
    await write('01', 100n, { index });
    await write('2', 100n, { index });
  };
  return { database, store, warmUp, world, write };
}

test('a leader reads no head for new rows of an index that it writes much', async () => {
  const { store, warmUp, write } = createLeader(new MemoryEngine());
  await warmUp();
  expect(await write('abcdef', 200n)).toBe(0);
  expect(store.figures().shortcutHits?.absentRows).toBe(6);
  expect(await write('abcdef', 200n, { index: '2' })).toBe(6);
});

test("a write meets an earlier leader's rows and locks, and those of the leader itself", async () => {
  const engine = new MemoryEngine();
  const earlier = createLeader(engine);
  await earlier.write('a', 50n);
  await earlier.write('b', 50n, { tryOnePc: false });
  const { warmUp, write } = createLeader(engine);
  await warmUp();
  expect(await write('c', 200n)).toBe(0);
  const outcomes = [];
  for (const letter of 'ab02c') outcomes.push(await write(letter, 10n));
  expect(outcomes).toEqual(['conflict', 'locked', 'conflict', 'conflict', 'conflict']);
});

test('a row that is written while the filter loads is in the filter', async () => {
  const { database, warmUp, write } = createLeader(new MemoryEngine());
  const written = new Promise((resolve) => {
    database.afterSnapshot = () => write('a', 150n).then(resolve);
  });
  await warmUp();
  await written;
  await settled();
  expect([await write('a', 10n), await write('b', 200n)]).toEqual(['conflict', 0]);
});

test.each([{ rowFilters: 0 }, { rowsReadForFilter: 1 }])('with %o every head is read', async (limits) => {
  const { warmUp, write } = createLeader(new MemoryEngine(), limits);
  await warmUp();
  expect(await write('abc', 200n)).toBe(3);
});

test("a filter gives way to another index's only when its own index is no longer written", async () => {
  const { warmUp, world, write } = createLeader(new MemoryEngine(), { rowFilters: 1 });
  await warmUp('1');
  await warmUp('2');
  expect([await write('a', 200n), await write('ab', 200n, { index: '2' })]).toEqual([0, 2]);
  await world.advance(10_000);
  await write('c', 200n, { index: '2' });
  expect([await write('d', 200n), await write('d', 200n, { index: '2' })]).toEqual([1, 0]);
  expect(await write('a', 10n)).toBe('conflict');
});
