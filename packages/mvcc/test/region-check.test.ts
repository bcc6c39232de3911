import { dataKey } from '@flotilla/engine';
import { kvrpcpb } from '@flotilla/protocol';
import { collectionPrefix, indexCatalogKey, prefixEnd, successorOf } from '@flotilla/region';
import { clusterKeyOf, encodeCatalog, storedValue } from '@flotilla/txn-format';
import { describe, expect, test } from 'vitest';
import type { CatalogSource, TransactionStore } from '../src/index.ts';
import { createTwoRegions, left, outdated, right } from './two-regions.ts';

const keyIn = (collection: string, key: string) => Buffer.concat([collectionPrefix(collection), Buffer.from(key)]);
const bound = keyIn('users', 'm');
/** A key of the left region, and one of the right. */
const key = keyIn('alices', 'k');
const user = keyIn('users', 'z');
const value = storedValue('1', undefined);
const late = 1_000n;

const prewriteOf = (context: kvrpcpb.Context, at: Uint8Array, fields: Partial<kvrpcpb.PrewriteRequest> = {}) => {
  const mutations = [kvrpcpb.Mutation.create({ key: at, value })];
  return kvrpcpb.PrewriteRequest.create({ context, mutations, primaryLock: at, startVersion: 10n, ...fields });
};
const reservation = (store: TransactionStore, fields: Partial<kvrpcpb.ClaimKeysRequest>) =>
  store.claimKeys(kvrpcpb.ClaimKeysRequest.create({ context: left, writtenKeys: [key], claimId: 1, ...fields }));
/** Whether a reservation keeps `key` from a transaction. */
const isClaimed = async (store: TransactionStore) =>
  (await store.prewrite(prewriteOf(left, key, { givesWay: true, startVersion: 2n }))).errors[0]?.takenKey !== undefined;
const rangeOf = (collection: string) => ({
  startKey: collectionPrefix(collection),
  endKey: prefixEnd(collectionPrefix(collection)),
});

type Call = (store: TransactionStore, context: kvrpcpb.Context) => Promise<{ readonly regionError?: unknown }>;

/** Each call names `key` or its collection, and a late timestamp where it reads. */
const fields = {
  ...rangeOf('alices'),
  key,
  keys: [key],
  primaryKey: key,
  primaryLock: key,
  collection: 'alices',
  waiter: { startVersion: 5n, primaryLock: key },
  isAlive: true,
  returnValues: true,
  limit: 1,
  value,
  startVersion: late,
  startTs: late,
  lockTs: late,
  forUpdateTs: late,
  version: late,
  upTo: late,
};
const calls: Record<string, Call> = {
  get: (store, context) => store.get(kvrpcpb.GetRequest.create({ ...fields, context })),
  scan: (store, context) => store.scan(kvrpcpb.ScanRequest.create({ ...fields, context })),
  'pushdown scan of a range': (store, context) =>
    store.pushdownScan(kvrpcpb.PassRequest.create({ ...fields, keys: [], context })),
  'pushdown scan of keys': (store, context) =>
    store.pushdownScan(kvrpcpb.PassRequest.create({ ...fields, keys: [key], context })),
  prewrite: (store, context) => store.prewrite(prewriteOf(context, key)),
  commit: (store, context) => store.commit(kvrpcpb.CommitRequest.create({ ...fields, context })),
  batchRollback: (store, context) => store.batchRollback(kvrpcpb.BatchRollbackRequest.create({ ...fields, context })),
  checkTxnStatus: (store, context) =>
    store.checkTxnStatus(kvrpcpb.CheckTxnStatusRequest.create({ ...fields, context })),
  resolveLock: (store, context) => store.resolveLock(kvrpcpb.ResolveLockRequest.create({ ...fields, context })),
  locksOf: (store, context) => store.locksOf(kvrpcpb.ResolveLockRequest.create({ ...fields, context })),
  heartBeat: (store, context) => store.heartBeat(kvrpcpb.TxnHeartBeatRequest.create({ ...fields, context })),
  pessimisticLock: (store, context) =>
    store.pessimisticLock(kvrpcpb.PessimisticLockRequest.create({ ...fields, context })),
  pessimisticRollback: (store, context) =>
    store.pessimisticRollback(kvrpcpb.PessimisticRollbackRequest.create({ ...fields, context })),
  checkSecondaryLocks: (store, context) =>
    store.checkSecondaryLocks(kvrpcpb.CheckSecondaryLocksRequest.create({ ...fields, context })),
  'validateReads of keys': (store, context) =>
    store.validateReads(kvrpcpb.ValidateReadsRequest.create({ ...fields, context })),
  'validateReads of ranges': (store, context) =>
    store.validateReads(kvrpcpb.ValidateReadsRequest.create({ context, ranges: [fields], version: late })),
  awaitUnlock: (store, context) => store.awaitUnlock(kvrpcpb.AwaitUnlockRequest.create({ ...fields, context })),
  claimKeys: (store, context) => reservation(store, { context, claimId: 2 }),
  release: (store, context) => reservation(store, { context, releases: true }),
  txnWait: (store, context) => store.txnWait(kvrpcpb.TxnWaitRequest.create({ ...fields, context })),
  write: (store, context) => store.entries.write(kvrpcpb.WriteEntryRequest.create({ ...fields, context })),
  visit: (store, context) => store.entries.visit(kvrpcpb.VisitEntriesRequest.create({ ...fields, context })),
  clear: (store, context) => store.entries.clear(kvrpcpb.ClearEntriesRequest.create({ ...fields, context })),
  fill: (store, context) => store.entries.fill(kvrpcpb.FillRowsRequest.create({ ...fields, context })),
  removeRows: (store, context) =>
    store.removeRows(kvrpcpb.RemoveRowsRequest.create({ context, prefix: key, cf: 'write', safePoint: late })),
  fence: (store, context) => store.entries.fence(kvrpcpb.FenceEntriesRequest.create({ ...fields, context })),
  readChanges: (store, context) => store.entries.readChanges(kvrpcpb.ReadChangesRequest.create({ ...fields, context })),
  awaitChange: (store, context) => store.entries.awaitChange(kvrpcpb.AwaitChangeRequest.create({ ...fields, context })),
};

describe.each([
  { fault: 'another region', context: right, error: 'keyNotInRegion' },
  { fault: 'an outdated epoch', context: outdated, error: 'epochNotMatch' },
])('a request for $fault', ({ context, error }) => {
  test('is refused by every call, and leaves no trace', async () => {
    for (const [name, call] of Object.entries(calls)) {
      const store = createTwoRegions(bound).lead();
      await reservation(store, {});
      expect((await call(store, context)).regionError, name).toMatchObject({ [error]: {} });
      expect(await isClaimed(store), `${name}: the reservation`).toBe(true);
      const asked = kvrpcpb.TxnWaitRequest.create({ context: left, waiter: fields.waiter });
      expect((await store.txnWait(asked)).isAlive, `${name}: the wait table`).toBe(false);
      const { onePcCommitTs } = await store.prewrite(prewriteOf(left, key, { tryOnePc: true, claimId: 1 }));
      expect(onePcCommitTs, `${name}: the max read timestamp`).toBe(11n);
    }
  });
});

test('the stats count the reservations that are held, and not those that wait', async () => {
  const store = createTwoRegions(bound).lead();
  await reservation(store, {});
  const waiting = reservation(store, { claimId: 2, waitMs: 10_000 });
  expect(store.stats().heldClaims).toBe(1);
  await reservation(store, { releases: true });
  expect((await waiting).isHeld).toBe(true);
  await reservation(store, { claimId: 2, releases: true });
  expect(store.stats().heldClaims).toBe(0);
});

test('a look for locks behind the region is refused', async () => {
  const request = kvrpcpb.ScanLocksRequest.create({ context: left, startKey: user, maxVersion: late, limit: 1 });
  expect((await createTwoRegions(bound).lead().scanLocks(request)).regionError?.keyNotInRegion).toBeDefined();
});

test('a subscription to a range of another region is refused', async () => {
  const ask = async () => 1n;
  const store = createTwoRegions(bound).lead({ time: { timestamp: ask, safePoint: ask } });
  const subscription = kvrpcpb.FeedSubscription.create({ feed: 'feed', id: 1, regionId: 0, logIndex: 0 });
  const request = kvrpcpb.AwaitChangeRequest.create({ ...rangeOf('alices'), context: right, subscription });
  expect((await store.entries.awaitChange(request)).regionError?.keyNotInRegion).toBeDefined();
  expect(store.entries.feeds.read('feed', undefined)).toBeUndefined();
});

test('a range is served as far as the region goes, and an empty one anywhere', async () => {
  const store = createTwoRegions(bound).lead();
  await store.prewrite(prewriteOf(left, keyIn('users', 'a'), { tryOnePc: true }));
  await store.prewrite(prewriteOf(right, user, { tryOnePc: true }));
  const scan = (range: kvrpcpb.ReadRange) =>
    store.scan(kvrpcpb.ScanRequest.create({ ...range, context: right, version: late, limit: 9 }));
  expect((await scan(rangeOf('users'))).pairs.map((pair) => Buffer.from(pair.key))).toEqual([user]);
  expect(await scan({ startKey: key, endKey: key })).toMatchObject({ regionError: undefined, pairs: [] });
  expect((await scan({ startKey: key, endKey: bound })).regionError?.keyNotInRegion).toBeDefined();
  expect((await scan({ startKey: key, endKey: successorOf(bound) })).regionError).toBeUndefined();
});

test('a misrouted write does not fail the writes that it would share a command with', async () => {
  const { entries } = createTwoRegions(bound).lead();
  const write = (at: Uint8Array) =>
    entries.write(kvrpcpb.WriteEntryRequest.create({ context: right, key: at, value, startTs: 10n }));
  const [misrouted, honest] = await Promise.all([write(key), write(user)]);
  expect(misrouted.regionError?.keyNotInRegion).toBeDefined();
  expect(honest).toMatchObject({ regionError: undefined, commitTs: 11n });
});

test('a resolution with one key outside the region resolves no key', async () => {
  const store = createTwoRegions(bound).lead({ limits: { resolvedKeysPerStep: 1 } });
  await store.prewrite(prewriteOf(left, key));
  const request = kvrpcpb.ResolveLockRequest.create({ context: left, startVersion: 10n, keys: [key, user] });
  expect((await store.resolveLock(request)).regionError?.keyNotInRegion).toBeDefined();
  expect((await store.locksOf({ ...request, keys: [key] })).locks).toHaveLength(1);
});

test('a watch does not wait for a lock of another region that was being written when the watch began', async () => {
  const store = createTwoRegions(bound).lead();
  const request = kvrpcpb.ReadChangesRequest.create({ ...rangeOf('users'), context: right, upTo: late });
  const reading = store.entries.readChanges(request);
  // Each of these locks is latched for a few turns, so that one is latched when the leader notes the open locks.
  for (const name of 'abcdefgh') await store.prewrite(prewriteOf(left, keyIn('users', name)));
  await reading;
  expect(await store.entries.readChanges(request)).toMatchObject({ regionError: undefined, errors: [] });
});

describe('a write that raft refuses', () => {
  test('ends no reservation', async () => {
    const { faults, lead } = createTwoRegions(bound);
    const store = lead();
    await reservation(store, {});
    faults.refusesWrites = true;
    expect((await store.prewrite(prewriteOf(left, key, { claimId: 1, endsClaim: true }))).regionError).toBeDefined();
    expect(await isClaimed(store)).toBe(true);
  });

  test('does not move the safe point', async () => {
    const { faults, lead } = createTwoRegions(bound);
    const store = lead();
    faults.refusesWrites = true;
    expect((await store.gc(kvrpcpb.GcRequest.create({ context: left, safePoint: late }))).regionError).toBeDefined();
    expect((await store.get(kvrpcpb.GetRequest.create({ context: left, key, version: 1n }))).error).toBeUndefined();
  });

  test('leaves no key among those that may be locked', async () => {
    const { faults, lead } = createTwoRegions(bound);
    const store = lead({ limits: { requestsBeforeLockedKeys: 1, rowBytes: 0 } });
    const request = kvrpcpb.GetRequest.create({ context: left, key, version: 1n });
    const skipsLock = async () => {
      const before = store.stats().shortcutHits?.lockedKeys;
      await store.get(request);
      return store.stats().shortcutHits?.lockedKeys !== before;
    };
    await expect.poll(skipsLock, { interval: 1 }).toBe(true);
    faults.refusesWrites = true;
    await store.prewrite(prewriteOf(left, key));
    expect(await skipsLock()).toBe(true);
  });
});

describe('the schema version of a collection in whose middle a region begins', () => {
  const index = { id: '5', name: 'email', on: ['email'], unique: true, isReady: true, keys: 'text' } as const;
  const catalog = encodeCatalog({ generation: '5', indexes: [index], dropped: [], failures: [] });
  const indexAgent: CatalogSource = {
    clusterId: 3,
    read: async (at) => (Buffer.from(at).equals(indexCatalogKey('users')) ? catalog : undefined),
    noteWork() {},
    close() {},
  };
  const writeWithoutIndex = async (store: TransactionStore) =>
    (await store.prewrite(prewriteOf(right, user))).errors[0]?.indexedCollection;

  test("is not replaced by that of a misrouted write's collection", async () => {
    const { lead } = createTwoRegions(bound);
    const store = lead({ indexAgent });
    expect(await writeWithoutIndex(store)).toBe('users');
    const mutations = [kvrpcpb.Mutation.create({ key, value, indexGeneration: 1n << 62n })];
    await store.prewrite(prewriteOf(right, key, { mutations }));
    const unreachable = { ...indexAgent, read: () => Promise.reject(new Error('the catalog is out of reach')) };
    expect(await writeWithoutIndex(lead({ indexAgent: unreachable }))).toBe('users');
  });

  test('is not taken from a record of release 0.4, which may be that of another collection', async () => {
    const { engine, lead, version } = createTwoRegions(bound);
    const withoutIndexes = Buffer.alloc(25);
    withoutIndexes.writeDoubleBE(indexAgent.clusterId);
    withoutIndexes.writeDoubleBE(version, 8);
    const recordKey = dataKey('default', Buffer.concat([clusterKeyOf(bound), Buffer.of(0, 0xff)]));
    const batch = engine.batch();
    batch.put(recordKey, withoutIndexes);
    await engine.write(batch, { sync: false });
    expect(await writeWithoutIndex(lead({ indexAgent }))).toBe('users');
    // Release 0.4 reads only records of 25 bytes.
    expect(engine.getSync(recordKey)?.length).toBeGreaterThan(25);
  });
});
