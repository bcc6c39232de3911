import { MemoryEngine } from '@flotilla/engine';
import { kvrpcpb } from '@flotilla/protocol';
import { collectionPrefix } from '@flotilla/region';
import { SimulatedWorld } from '@flotilla/runtime';
import { storedValue } from '@flotilla/txn-format';
import { expect, test, vi } from 'vitest';
import { createEngineRegionStorage, TransactionStore } from '../src/index.ts';

const key = Buffer.concat([collectionPrefix('counters'), Buffer.from('hot')]);
const increment = {
  op: kvrpcpb.EntryOp.IncrementEntry,
  increment: 1,
  value: storedValue(new Uint8Array(0), undefined),
};

function openStore() {
  const storage = createEngineRegionStorage(new MemoryEngine());
  const commands = vi.spyOn(storage, 'write');
  const runtime = new SimulatedWorld(1).createRuntime('store');
  const store = new TransactionStore({ storage, runtime });
  const write = (start: number, fields: Partial<kvrpcpb.WriteEntryRequest>) =>
    store.entries.write(kvrpcpb.WriteEntryRequest.create({ ...increment, key, startTs: BigInt(start), ...fields }));
  return { commands, store, write };
}

test('repetitions of many writes to one key share a few commands, and each write is applied once', async () => {
  const { commands, write } = openStore();
  const starts = Array.from({ length: 60 }, (_, at) => 100 + at);
  const all = (some: number[], isRepeated: boolean) => some.map((start) => write(start, { isRepeated }));
  // A third of the first copies came before, a third come at the same time, and a third come late.
  await Promise.all(all(starts.slice(0, 20), false));
  commands.mockClear();
  await Promise.all([...all(starts.slice(20, 40), false), ...all(starts, true)]);
  expect(commands.mock.calls.length).toBeLessThan(10);
  await Promise.all(all(starts.slice(40), false));
  expect((await write(1000, {})).number).toBe(61);
});

test('repetitions that are given up among others keep their late first copies out', async () => {
  const { write } = openStore();
  const never = { op: kvrpcpb.EntryOp.PutEntry, hasCondition: true, ifCommitTs: 7n, ifStartTs: 6n };
  const starts = [110, 111, 112, 113, 114, 115, 116];
  const isGivenUp = (start: number): boolean => start % 3 !== 2;
  await Promise.all(starts.map((start) => write(start, { ...(isGivenUp(start) ? never : {}), isRepeated: true })));
  const late = await Promise.all(starts.filter(isGivenUp).map((start) => write(start, {})));
  expect(late.map(({ error }) => error?.retryable)).toEqual(late.map(() => 'the write was given up'));
  expect((await write(1000, {})).number).toBe(4);
});

test('increments with bounds share a few commands, and each sees those before it', async () => {
  const { commands, write } = openStore();
  const bounded = { bounds: { min: 0, max: 40 } };
  const answers = await Promise.all(Array.from({ length: 60 }, (_, at) => write(100 + at, bounded)));
  expect(answers.filter(({ isOutOfBounds }) => isOutOfBounds).map(({ number }) => number)).toEqual(Array(20).fill(40));
  expect(commands.mock.calls.length).toBeLessThan(5);
});

test('the late first copy of a refused increment is not applied when there is room again', async () => {
  const { write } = openStore();
  const taking = { bounds: { min: 0, max: 9 }, increment: -1 };
  expect(await write(100, { ...taking, isRepeated: true })).toMatchObject({ isOutOfBounds: true });
  await write(200, {});
  expect((await write(100, taking)).error?.retryable).toBe('the write was given up');
});

test('the late first copy of a prewrite without a snapshot does not undo a later write', async () => {
  const { store, write } = openStore();
  const mutations = [kvrpcpb.Mutation.create({ key, value: storedValue(Buffer.from('5'), undefined) })];
  const request = { mutations, primaryLock: key, startVersion: 100n, tryOnePc: true, hasNoSnapshot: true };
  const prewrite = (minCommitTs: bigint, isRepeated: boolean) =>
    store.prewrite(kvrpcpb.PrewriteRequest.create({ ...request, minCommitTs, isRepeated }));
  const { onePcCommitTs } = await prewrite(200n, true);
  expect((await write(300, {})).number).toBe(6);
  expect(await prewrite(400n, false)).toMatchObject({ onePcCommitTs });
  expect((await write(500, {})).number).toBe(7);
});
