import { kvrpcpb } from '@flotilla/protocol';
import { collectionPrefix, indexCatalogKey, indexRowsPrefix, prefixEnd } from '@flotilla/region';
import { contentOf, encodeCatalog, entryValue, IndexRows, type StoredIndex } from '@flotilla/txn-format';
import { expect, test } from 'vitest';
import type { TransactionLimits } from '../src/index.ts';
import { left as context, createTwoRegions } from './two-regions.ts';

const generation = 5n;
const email: StoredIndex = { id: '4', name: 'email', on: ['email'], unique: true, isReady: true, keys: 'text' };
const team: StoredIndex = { ...email, id: '5', name: 'team', on: ['team'], unique: false };
const keyOf = (name: string) => Buffer.concat([collectionPrefix('users'), Buffer.from(name)]);
const emailRow = (text: string) => new IndexRows('users', email).keyOf([text]);
const behindRows = prefixEnd(indexRowsPrefix('users'));
const leftToTransaction = { needsTransaction: true, commitTs: 0n };

async function openStore(limits: Partial<TransactionLimits> = {}, bound: Uint8Array = behindRows) {
  const store = createTwoRegions(bound).lead({ limits });
  let now = 100n;
  const next = () => {
    now += 100n;
    return now;
  };
  const prewrite = (key: Uint8Array, value: Uint8Array, fields: Partial<kvrpcpb.PrewriteRequest>) => {
    const mutations = [kvrpcpb.Mutation.create({ key, value })];
    return store.prewrite(kvrpcpb.PrewriteRequest.create({ context, mutations, primaryLock: key, ...fields }));
  };
  const catalog = encodeCatalog({ generation: `${generation}`, indexes: [email, team], dropped: [], failures: [] });
  await prewrite(indexCatalogKey('users'), catalog, { startVersion: next(), tryOnePc: true });
  const write = (name: string, user: object | undefined, fields: Partial<kvrpcpb.WriteEntryRequest> = {}) => {
    const op = user === undefined ? kvrpcpb.EntryOp.DeleteEntry : kvrpcpb.EntryOp.PutEntry;
    const value = entryValue(JSON.stringify(user ?? null), undefined);
    const request = { context, key: keyOf(name), op, value, startTs: next(), indexGeneration: generation };
    return store.entries.write(kvrpcpb.WriteEntryRequest.create({ ...request, ...fields }));
  };
  /** The rows of an index, each as its field and the key of its entry. */
  const rowsOf = async (index: StoredIndex, version = next()) => {
    const { prefix } = new IndexRows('users', index);
    const range = { startKey: prefix, endKey: prefixEnd(prefix) };
    const { pairs } = await store.scan(kvrpcpb.ScanRequest.create({ context, ...range, version, limit: 100 }));
    const fieldIn = (key: Uint8Array) => `${Buffer.from(key.subarray(prefix.length + 1))}`.split('\0')[0];
    return pairs.map(({ key, value }) => `${fieldIn(key)} ${Buffer.from(contentOf(value))}`);
  };
  return { store, next, prewrite, write, rowsOf };
}

test('the rows follow a put, an overwrite and a deletion, at the timestamp of the entry', async () => {
  const { rowsOf, store, write } = await openStore();
  const { commitTs } = await write('ada', { email: 'a', team: 'red' });
  expect([await rowsOf(email, commitTs - 1n), await rowsOf(email, commitTs)]).toEqual([[], ['a ada']]);
  await write('ada', { email: 'b', team: 'red' });
  expect([await rowsOf(email), await rowsOf(team)]).toEqual([['b ada'], ['red ada']]);
  await write('ada', undefined);
  expect([await rowsOf(email), await rowsOf(team)]).toEqual([[], []]);
  expect(store.stats()).toMatchObject({ latchedKeys: 0, shortcutHits: { leaderRows: 3 } });
});

test('of two writes of one turn that want the same unique field, the second is left to a transaction', async () => {
  const { rowsOf, write } = await openStore();
  const [first, second] = await Promise.all(['ada', 'bob'].map((name) => write(name, { email: 'a', team: name })));
  expect(first?.commitTs).toBeGreaterThan(0n);
  expect(second).toMatchObject(leftToTransaction);
  expect([await rowsOf(email), await rowsOf(team)]).toEqual([['a ada'], ['ada ada']]);
});

test('many writes to one entry at once leave the rows of the last', async () => {
  const { rowsOf, write } = await openStore();
  const answers = await Promise.all(Array.from({ length: 30 }, (_, at) => write('ada', { email: `e${at % 4}` })));
  const commits = answers.map(({ commitTs }) => commitTs);
  expect(new Set([0n, ...commits]).size).toBe(31);
  for (const [at, commit] of commits.entries()) expect(await rowsOf(email, commit)).toEqual([`e${at % 4} ada`]);
});

test('writes beyond the budget of a step take later steps, and one that no step has room for takes a transaction', async () => {
  const { rowsOf, write } = await openStore({ rowBytesPerStep: 2_500 });
  await Promise.all(['a', 'b', 'c', 'd', 'e'].map((name) => write(name, { email: name })));
  expect(await write('f', { email: 'f', bio: 'x'.repeat(1_000) })).toMatchObject(leftToTransaction);
  expect(await rowsOf(email)).toEqual(['a a', 'b b', 'c c', 'd d', 'e e']);
});

test.each([
  ['a row that is too long', { email: 'x'.repeat(9_000) }, {}, behindRows],
  ['half of a surrogate pair', { email: '\ud800' }, {}, behindRows],
  ['rows in another region', { email: 'a' }, {}, indexRowsPrefix('users')],
  ['a store with the shortcut off', { email: 'a' }, { rowBytesPerStep: 0 }, behindRows],
])('%s: nothing is written', async (_, user, limits, bound) => {
  const { next, store, write } = await openStore(limits, bound);
  expect(await write('ada', user)).toMatchObject(leftToTransaction);
  const entry = await store.get(kvrpcpb.GetRequest.create({ context, key: keyOf('ada'), version: next() }));
  expect(entry.notFound).toBe(true);
});

test('a locked row is left to a transaction, and a late first copy stays out once its repetition was', async () => {
  const { next, prewrite, store, write } = await openStore();
  const lockedAt = next();
  await prewrite(emailRow('a'), entryValue('bob', undefined), { startVersion: lockedAt, lockTtl: 1_000 });
  const startTs = next();
  expect(await write('ada', { email: 'a' }, { startTs, isRepeated: true })).toMatchObject(leftToTransaction);
  await store.batchRollback({ context, keys: [emailRow('a')], startVersion: lockedAt });
  expect((await write('ada', { email: 'a' }, { startTs })).error?.retryable).toBe('the write was given up');
});

test('a backfill that has read the former value conflicts, although the former row was never stored', async () => {
  const { next, prewrite, store, write } = await openStore();
  const value = entryValue('{"email":"a"}', undefined);
  const mutations = [kvrpcpb.Mutation.create({ key: keyOf('ada'), value, indexGeneration: generation })];
  const unindexed = { context, mutations, primaryLock: keyOf('ada'), startVersion: next(), tryOnePc: true };
  await store.prewrite(kvrpcpb.PrewriteRequest.create(unindexed));
  const startVersion = next();
  await write('ada', { email: 'b' });
  const { errors } = await prewrite(emailRow('a'), entryValue('ada', undefined), { startVersion, tryOnePc: true });
  expect(errors[0]?.conflict).toBeDefined();
});

test('a write with a fetched timestamp commits after a read of its rows that came in between', async () => {
  const store = createTwoRegions(behindRows);
  let now = 1_000n;
  let afterTimestamp: (() => Promise<unknown>) | undefined;
  const timestamp = async () => {
    now += 10n;
    const given = now;
    await afterTimestamp?.();
    return given;
  };
  const leader = store.lead({ time: { timestamp, safePoint: async () => 0n } });
  const key = indexCatalogKey('users');
  const value = encodeCatalog({ generation: `${generation}`, indexes: [email], dropped: [], failures: [] });
  const mutations = [kvrpcpb.Mutation.create({ key, value })];
  await leader.prewrite(
    kvrpcpb.PrewriteRequest.create({ context, mutations, primaryLock: key, startVersion: 10n, tryOnePc: true }),
  );
  const version = 5_000n;
  afterTimestamp = () => leader.get(kvrpcpb.GetRequest.create({ context, key: emailRow('a'), version }));
  const request = { context, key: keyOf('ada'), value: entryValue('{"email":"a"}', undefined), startTs: 1_005n };
  const { commitTs } = await leader.entries.write(
    kvrpcpb.WriteEntryRequest.create({ ...request, isRepeated: true, indexGeneration: generation }),
  );
  expect(commitTs).toBeGreaterThan(version);
});

test.each([undefined, 4n, 6n])('a write that names the schema version %s is refused', async (indexGeneration) => {
  const { write } = await openStore();
  const { regionError } = await write('ada', { email: 'a' }, { indexGeneration });
  expect(regionError?.invalidRequest?.field).toBe('index_generation');
});
