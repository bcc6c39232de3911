import { MemoryEngine } from '@flotilla/engine';
import { kvrpcpb } from '@flotilla/protocol';
import { SimulatedWorld } from '@flotilla/runtime';
import { expect, test, vi } from 'vitest';
import { createEngineRegionStorage, TransactionStore } from '../src/index.ts';

const key = Buffer.from('key');

test.each([
  { what: 'its own timestamps', startVersions: [9n, 10n], commitVersions: [25n, 20n], seen: 'value' },
  { what: 'two commits', startVersions: [10n, 10n], commitVersions: [20n, 40n], seen: 'value' },
  { what: 'other transactions', startVersions: [9n, 11n], commitVersions: [20n, 20n], seen: 'locked' },
  { what: 'commits that are too early', startVersions: [10n, 10n], commitVersions: [0n, 14n], seen: 'locked' },
  { what: 'too few timestamps', startVersions: [10n, 10n], commitVersions: [20n], seen: 'locked' },
])('after a gathered commit that names a key with $what, a reader finds: $seen', async ({ seen, ...versions }) => {
  const runtime = new SimulatedWorld(1).createRuntime('store');
  const store = new TransactionStore({ storage: createEngineRegionStorage(new MemoryEngine()), runtime });
  const mutations = [kvrpcpb.Mutation.create({ key, value: Buffer.from('value') })];
  await store.prewrite(
    kvrpcpb.PrewriteRequest.create({ mutations, primaryLock: key, startVersion: 10n, minCommitTs: 15n }),
  );
  await store.commit(kvrpcpb.CommitRequest.create({ ...versions, keys: [key, key] }));
  const { error, value } = await store.get(kvrpcpb.GetRequest.create({ key, version: 20n }));
  expect(error?.locked === undefined ? Buffer.from(value).toString() : 'locked').toBe(seen);
});

test('the commit of a lock replaces a version that the leader remembers, and reads nothing but locks', async () => {
  const runtime = new SimulatedWorld(1).createRuntime('store');
  const engine = new MemoryEngine();
  const store = new TransactionStore({ storage: createEngineRegionStorage(engine), runtime });
  const write = async (startVersion: bigint) => {
    const mutations = [kvrpcpb.Mutation.create({ key, value: Buffer.from(`at ${startVersion}`) })];
    await store.prewrite(kvrpcpb.PrewriteRequest.create({ mutations, primaryLock: key, startVersion }));
    await store.commit(kvrpcpb.CommitRequest.create({ keys: [key], startVersion, commitVersion: startVersion + 1n }));
  };
  await write(10n);
  const reads = vi.spyOn(engine, 'getSync');
  await write(20n);
  expect(reads.mock.calls.filter(([at]) => !Buffer.from(at).toString().startsWith('lock_'))).toEqual([]);
  const { value } = await store.get(kvrpcpb.GetRequest.create({ key, version: 15n }));
  expect(Buffer.from(value).toString()).toBe('at 10');
});
