import { MemoryEngine } from '@flotilla/engine';
import { kvrpcpb } from '@flotilla/protocol';
import { collectionPrefix } from '@flotilla/region';
import { SimulatedWorld } from '@flotilla/runtime';
import { storedValue } from '@flotilla/txn-format';
import { expect, test, vi } from 'vitest';
import { createEngineRegionStorage, TransactionStore } from '../src/index.ts';

const keyOf = (name: string) => Buffer.concat([collectionPrefix('doctors'), Buffer.from(name)]);
const value = storedValue(Buffer.from('5'), undefined);

function openStore() {
  const storage = createEngineRegionStorage(new MemoryEngine());
  const commands = vi.spyOn(storage, 'write');
  const store = new TransactionStore({ storage, runtime: new SimulatedWorld(1).createRuntime('store') });
  /** A serializable transaction that writes one key, and has read keys and ranges. */
  const commit = (start: number, written: string, read: string[], ranges: [string, string][] = []) =>
    store.prewrite(
      kvrpcpb.PrewriteRequest.create({
        mutations: [kvrpcpb.Mutation.create({ key: keyOf(written), value })],
        primaryLock: keyOf(written),
        startVersion: BigInt(start),
        minCommitTs: BigInt(start + 1),
        tryOnePc: true,
        reads: {
          keys: read.map(keyOf),
          ranges: ranges.map(([from, to]) => ({ startKey: keyOf(from), endKey: keyOf(to) })),
        },
      }),
    );
  return { commands, commit };
}

const outcomeOf = ({ errors, onePcCommitTs }: kvrpcpb.PrewriteResponse) =>
  onePcCommitTs > 0n ? 'committed' : errors[0]?.conflict === undefined ? 'undecided' : 'conflict';

test('the transactions of one turn share a command, and commit in their order', async () => {
  const { commands, commit } = openStore();
  const answers = await Promise.all(Array.from({ length: 20 }, (_, at) => commit(100 - at, `own${at}`, ['shared'])));
  const commits = answers.map(({ onePcCommitTs }) => onePcCommitTs);
  expect(answers.map(outcomeOf)).toEqual(Array(20).fill('committed'));
  expect(commits.slice(1).filter((later, at) => later <= (commits[at] as bigint))).toEqual([]);
  expect(commands).toHaveBeenCalledTimes(1);
});

test('of two transactions of one round that each write what the other has read, the first commits', async () => {
  const { commit } = openStore();
  const answers = await Promise.all([commit(100, 'alice', ['bob']), commit(101, 'bob', ['alice'])]);
  expect(answers.map(outcomeOf)).toEqual(['committed', 'conflict']);
});

test('a key that an earlier transaction of the round has added to a range is a conflict', async () => {
  const { commit } = openStore();
  const answers = await Promise.all([commit(100, 'b', [], [['a', 'm']]), commit(101, 'c', [], [['a', 'm']])]);
  expect(answers.map(outcomeOf)).toEqual(['committed', 'conflict']);
});

test('a transaction may write what an earlier one of its round has read, and then commits after it', async () => {
  const { commit } = openStore();
  const [reader, writer] = await Promise.all([commit(200, 'alice', ['bob']), commit(100, 'bob', ['carol'])]);
  expect([reader, writer].map(outcomeOf)).toEqual(['committed', 'committed']);
  expect(writer.onePcCommitTs).toBeGreaterThan(reader.onePcCommitTs);
});

test('two copies of a request in one turn commit once, and get the same answer', async () => {
  const { commands, commit } = openStore();
  const [first, second] = await Promise.all([commit(100, 'alice', ['bob']), commit(100, 'alice', ['bob'])]);
  expect(outcomeOf(first)).toBe('committed');
  expect(second.onePcCommitTs).toBe(first.onePcCommitTs);
  expect(commands).toHaveBeenCalledTimes(1);
});
