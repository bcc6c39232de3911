import { kvrpcpb } from '@flotilla/protocol';
import { collectionPrefix, indexCatalogKey, indexRowsPrefix, prefixEnd } from '@flotilla/region';
import { encodeCatalog, entryValue, type StoredIndex } from '@flotilla/txn-format';
import { expect, test } from 'vitest';
import { commitTimestampOf } from '../src/commit-timestamp.ts';
import { left as context, createTwoRegions } from './two-regions.ts';

const email: StoredIndex = { id: '4', name: 'email', on: ['email'], unique: true, isReady: true, keys: 'text' };
const keyOf = (name: string) => Buffer.concat([collectionPrefix('users'), Buffer.from(name)]);

/** A leader whose oracle counts up by one, as the real one does while its millisecond stands still. Each timestamp is read at, as by a watch. */
async function openStore() {
  const oracle = { given: 1_000n };
  const next = () => ++oracle.given;
  const read = (name: string) => store.get(kvrpcpb.GetRequest.create({ context, key: keyOf(name), version: next() }));
  const timestamp = async () => {
    const given = next();
    await Promise.resolve();
    void read('other');
    return given;
  };
  const store = createTwoRegions(prefixEnd(indexRowsPrefix('users'))).lead({
    time: { timestamp, safePoint: async () => 0n },
  });
  const commitAtOnce = (key: Uint8Array, value: Uint8Array, startVersion: bigint) => {
    const mutations = [kvrpcpb.Mutation.create({ key, value, indexGeneration: 5n })];
    const request = { context, mutations, primaryLock: key, startVersion, tryOnePc: true };
    return store.prewrite(kvrpcpb.PrewriteRequest.create(request));
  };
  const catalog = encodeCatalog({ generation: '5', indexes: [email], dropped: [], failures: [] });
  await commitAtOnce(indexCatalogKey('users'), catalog, next());
  const put = (name: string, user: object) => {
    const value = entryValue(JSON.stringify(user), undefined);
    const request = { context, key: keyOf(name), value, startTs: next(), indexGeneration: 5n };
    return store.entries.write(kvrpcpb.WriteEntryRequest.create(request));
  };
  return { commitAtOnce, oracle, put, read };
}

test('writes that follow a change of rows in one step are in the next snapshot, in their order', async () => {
  const { oracle, put, read } = await openStore();
  const commits = await Promise.all(
    ['a', 'b', 'b', 'b', 'c', 'b', 'b'].map(async (email, n) => {
      const { commitTs } = await put('ada', { email, n });
      expect(commitTs).toBeLessThanOrEqual(oracle.given + 1n);
      return commitTs;
    }),
  );
  expect(commits).toEqual([...new Set(commits)].sort((one, other) => Number(one - other)));
  expect(`${Buffer.from((await read('ada')).value)}`).toContain('"n":6');
});

test('a write to a key with a commit of the future is refused until the oracle is there', async () => {
  const { commitAtOnce, oracle, put } = await openStore();
  const { onePcCommitTs } = await commitAtOnce(keyOf('ada'), entryValue('{}', undefined), oracle.given + 500n);
  expect((await put('ada', {})).regionError?.serverIsBusy?.reason).toBe('commit ahead');
  oracle.given = onePcCommitTs;
  expect((await put('ada', {})).commitTs).toBeGreaterThan(onePcCommitTs);
});

test.each([
  [10n, 5n, 0n, 11n],
  [10n, 20n, 20n, 21n],
  [10n, 5n, 10n, 11n],
  [10n, 5n, 11n, undefined],
  [10n, 20n, 21n, undefined],
])('given out %s, read up to %s, newest commit %s: the commit is %s', (givenOut, readUpTo, newestCommit, commit) => {
  expect(commitTimestampOf({ givenOut, readUpTo, newestCommit })).toBe(commit);
});
