// The fields of the calls of transactions and collections. The store acts on the keys in a lock with its own rights, so a user may put
// only such keys there as the user may write.
import { type flotillapb, kvrpcpb } from '@flotilla/protocol';
import { indexCatalogKey, isEntryKey, isReservedKey, isReservedRange, splitEntryKey } from '@flotilla/region';
import type { Demand } from '@flotilla/security';
import { leaderTimestamp, maxBatchGets, maxTimestamp } from '@flotilla/transaction/store';
import {
  also,
  bound,
  boundedByHandler,
  compared,
  type Fields,
  flag,
  list,
  message,
  type Rule,
  upTo,
  valid,
} from './field-rules.ts';
import { readsKeys, readsRange, writesKeys, writesRange } from './key-demand.ts';
import { context, key, usesTransactions, value } from './store-fields.ts';

/** Clients send up to this many keys at a time. */
export const maxKeys = 4_096;
/** The primary key's lock holds them all. By default clients send up to 256 keys and 4 KiB. */
const maxSecondaries = 65_536;
const maxSecondaryBytes = 1024 * 1024;
/** A lock's ttl counts from its transaction's start, and the garbage collector ends a transaction that is older than an hour. */
const maxLockTtlMs = 24 * 3_600_000;
const maxPassedLocks = 16_384;
/** Each may take a pass over the region. Clients send one at a time. */
const maxRanges = 64;
/** Clients leave up to so many to the leader of a commit. */
const maxCheckedRanges = 256;
/** A purge names every region of the cluster. */
const maxPurgedRegions = 1_000_000;
/** Above the limits that the decoders of conditions and totals have, whose refusals say more. */
const maxOrderBytes = 1024 * 1024;
/** A collection's name has up to 128 characters. */
const maxNameBytes = 512;

const area = 'transactions';
const { EntryOp, Op } = kvrpcpb;

/** A timestamp that is stored, or that later commits must lie beyond. `transaction-calls.ts` has the scheduler confirm it. */
export const timestamp: Rule<bigint> = {
  ...valid(
    (time: bigint) => time < maxTimestamp >> 1n,
    () => 'must be a timestamp of the scheduler',
  ),
  timeOf: (time) => time,
};

/** A timestamp, or one value that stands for something else. */
function orElse(other: bigint, rule: Rule<bigint>): Rule<bigint> {
  return {
    refusalOf: (time, ...rest) => (time === other ? undefined : rule.refusalOf?.(time, ...rest)),
    timeOf: (time) => (time === other ? 0n : (rule.timeOf?.(time) ?? 0n)),
  };
}

/** 2^64 - 1 is "the latest", which leaves no trace. */
const timestampOrLatest = orElse(maxTimestamp, timestamp);
/** A request makes the leader fetch one timestamp, so that no user can use the scheduler's timestamps up in this way. */
const timestampOrLeaders = orElse(leaderTimestamp, timestamp);

const lockTtl = valid(
  (ms: number) => ms <= maxLockTtlMs,
  (ms) => `${ms} ms, the limit is ${maxLockTtlMs}`,
);

const passLocks = list<bigint, unknown>(maxPassedLocks, compared);

const limit: Rule<number> = {
  refusalOf: (count, { maxScanPairs }) =>
    count > maxScanPairs ? `${count}, up to ${maxScanPairs} are allowed` : undefined,
};

const readKey: Rule<Uint8Array> = { ...key, demandsOf: (one) => readsKeys(area, [one]) };
const writtenKey: Rule<Uint8Array> = { ...key, demandsOf: (one) => writesKeys(area, [one]) };
const anyKeys = list<Uint8Array, unknown>(maxKeys, key);
const writtenKeys: Rule<readonly Uint8Array[]> = { ...anyKeys, demandsOf: (keys) => writesKeys(area, keys) };

/** What a writer says of reservations. Only its client knows the id of a reservation. */
const reservationFields = { claimId: compared, endsClaim: flag, givesWay: flag, overrules: flag };

/** With `omitsForbidden` the handler leaves out what the user may not write, so any user with a grant may ask. */
function claimed<Value>(rule: Rule<Value>): Rule<Value, kvrpcpb.ClaimKeysRequest> {
  return {
    ...rule,
    demandsOf: (items, request, allows) =>
      request.omitsForbidden ? [{ type: 'membership' }] : (rule.demandsOf?.(items, request, allows) ?? []),
  };
}

/** A key that was copied from a lock. Earlier versions stored locks that name impossible keys, and the handler answers for those. */
const keyFromLock = bound;

/** Each lock of a request holds a copy of the primary key. */
function primaryOf<Request>(locksOf: (request: Request) => number): Rule<Uint8Array, Request> {
  return also<Uint8Array, Request>(writtenKey, ({ length }, { maxRequestBytes }, request) => {
    const bytes = length * locksOf(request);
    return bytes > maxRequestBytes
      ? `its copies in the locks have ${bytes} bytes, the limit is ${maxRequestBytes}`
      : undefined;
  });
}

const rangeStart: Rule<Uint8Array, { readonly endKey?: Uint8Array | undefined }> = {
  ...bound,
  demandsOf: (start, { endKey = new Uint8Array(0) }) => readsRange(area, start, endKey),
};

/** A range of a collection that is read. */
export const entryRange = {
  startKey: also<Uint8Array, kvrpcpb.ReadRange>(rangeStart, (start, _config, { endKey }) =>
    isReservedRange(start, endKey) ? undefined : 'the range must lie within the keys of collections',
  ),
  endKey: bound,
};

/** A pushdown scan that names keys has no range. */
function unlessKeys(rule: Rule<Uint8Array, kvrpcpb.ReadRange>): Rule<Uint8Array, kvrpcpb.PassRequest> {
  return {
    refusalOf: (start, config, request) => {
      if (request.keys.length === 0) return rule.refusalOf?.(start, config, request);
      return start.length + request.endKey.length === 0 ? undefined : 'a pass has either keys or a range';
    },
    demandsOf: (start, request, allows) =>
      request.keys.length > 0 ? [] : (rule.demandsOf?.(start, request, allows) ?? []),
  };
}

const mutationFields = message<kvrpcpb.Mutation, unknown>({
  key: writtenKey,
  value,
  op: valid(
    (op: number) => op === Op.Put || op === Op.Del || op === Op.Lock || op === Op.Patch,
    (op) => `${op} is no mutation, 0 (put), 1 (delete), 3 (lock) or 30 (patch) is meant`,
  ),
  pessimistic: flag,
  indexGeneration: compared,
  seenAt: compared,
  presumed: message<kvrpcpb.PresumedState, unknown>({ commitTs: compared, value }),
});

/** The rows that a leader writes belong to those who have the whole collection, and a refusal tells of other entries. */
function writesRows(entry: Uint8Array): readonly Demand[] {
  const catalog = [indexCatalogKey(splitEntryKey(entry)?.name ?? '')];
  return [...readsKeys(area, catalog), ...writesKeys(area, catalog)];
}

/** Whether a precondition holds, or a patch fits, tells of the key's value. */
const mutation: Rule<kvrpcpb.Mutation> = {
  ...mutationFields,
  demandsOf(one, request, allows) {
    const demands = mutationFields.demandsOf(one, request, allows);
    if (one.presumed === undefined && one.op !== Op.Patch) return demands;
    const ofRows = one.op === Op.Patch && one.indexGeneration ? writesRows(one.key) : [];
    return [...demands, ...readsKeys(area, [one.key]), ...ofRows];
  },
};

const readKeys: Rule<readonly Uint8Array[]> = { ...anyKeys, demandsOf: (keys) => readsKeys(area, keys) };
const readRange: Rule<kvrpcpb.ReadRange> = {
  ...message<kvrpcpb.ReadRange, unknown>({ startKey: bound, endKey: bound }),
  demandsOf: ({ endKey, startKey }) => readsRange(area, startKey, endKey),
};

/** A store that ignores the reads would commit such a request unchecked, so no store takes it. */
const checkedReads = also<kvrpcpb.CheckedReads, kvrpcpb.PrewriteRequest>(
  message<kvrpcpb.CheckedReads, unknown>({ keys: readKeys, ranges: list(maxCheckedRanges, readRange) }),
  (_reads, _config, { tryOnePc, useAsyncCommit }) =>
    tryOnePc || useAsyncCommit ? 'cannot be combined with try_one_pc or use_async_commit' : undefined,
);

const transactionName = message<kvrpcpb.TxnName, unknown>({ startVersion: compared, primaryLock: keyFromLock });

const feedName = upTo(64);
/** Each user has their own names of feeds, and each subscription was admitted for its range. */
const ownFeed: Rule<string> = { ...feedName, demandsOf: () => [usesTransactions] };
const feedIds = list<number, unknown>(maxKeys, compared);

/** A store follows rows only within a range of one collection's indexes, and whoever may read such a range may read the whole collection. */
const followsRows = flag;

const entryOps = new Set<number>(Object.values(EntryOp));

/** The fields of a get, which a batch of reads has too. */
export const getFields: Fields<kvrpcpb.GetRequest> = {
  context,
  key: readKey,
  version: timestampOrLatest,
  passLocks,
  isUnconfirmed: flag,
  isOfPast: flag,
  pastLeadMs: compared,
  withEntry: followsRows,
  waitMs: boundedByHandler,
};

/** The same for a scan. */
export const scanFields: Fields<kvrpcpb.ScanRequest> = {
  isOfPast: flag,
  pastLeadMs: compared,
  ...{ context, startKey: rangeStart, endKey: bound, limit, passLocks },
  version: orElse(leaderTimestamp, timestampOrLatest),
  ...{ reverse: flag, mayStop: flag, keysOnly: flag },
  withEntries: followsRows,
  withCatalog: followsRows,
  probe: readRange,
  waitMs: boundedByHandler,
};

/** The rule of each request. */
export const transactionFields = {
  get: message(getFields),

  scan: message(scanFields),

  // The handler leaves out the collections that the sender may not read.
  estimateSizes: message<kvrpcpb.EstimateSizesRequest>({
    context,
    from: { ...upTo(({ maxKeyBytes }) => 2 * maxKeyBytes), demandsOf: () => [{ type: 'area', area: 'collections' }] },
  }),

  pushdownScan: message<kvrpcpb.PassRequest>({
    ...{ context, endKey: bound, version: timestamp, passLocks, pastLeadMs: compared, waitMs: boundedByHandler },
    keys: list(
      maxBatchGets,
      also(readKey, (one) => (isReservedKey(one) ? undefined : 'belongs to no collection')),
    ),
    startKey: unlessKeys(entryRange.startKey),
    ...{ limit: boundedByHandler, where: upTo(maxOrderBytes), totals: upTo(maxOrderBytes) },
    ...{ reverse: flag, keysOnly: flag, returnsExpiring: flag, isLong: flag, wantsMiddle: flag, isOfPast: flag },
    isUnchecked: flag,
  }),

  prewrite: message<kvrpcpb.PrewriteRequest>({
    context,
    mutations: list(maxKeys, mutation),
    primaryLock: primaryOf(({ mutations }) => mutations.length),
    secondaries: also(list(maxSecondaries, writtenKey), (keys) => {
      const bytes = keys.reduce((sum, { length }) => sum + length, 0);
      return bytes > maxSecondaryBytes ? `${bytes} bytes, the limit is ${maxSecondaryBytes}` : undefined;
    }),
    ...{ startVersion: timestamp, minCommitTs: timestampOrLeaders, forUpdateTs: timestamp, maxCommitTs: compared },
    ...{ lockTtl, useAsyncCommit: flag, tryOnePc: flag, waitMs: boundedByHandler },
    ...reservationFields,
    reads: checkedReads,
    extent: message<kvrpcpb.CommitExtent, unknown>({
      ...{ firstKey: bound, lastKey: bound },
      writes: valid(
        (count: number) => count <= maxKeys,
        (count) => `${count}, the limit is ${maxKeys}`,
      ),
    }),
    hasNoSnapshot: flag,
    isRepeated: flag,
  }),

  commit: message<kvrpcpb.CommitRequest>({
    ...{ context, keys: writtenKeys, startVersion: compared, commitVersion: timestamp },
    ...{ startVersions: list<bigint, unknown>(maxKeys, compared), commitVersions: list(maxKeys, timestamp) },
  }),

  batchRollback: message<kvrpcpb.BatchRollbackRequest>({
    context,
    keys: writtenKeys,
    startVersion: timestamp,
  }),

  /** Any user of transactions may ask about any key, because the store believes none of it: see `VerifiedResolution`. */
  checkTxnStatus: message<kvrpcpb.CheckTxnStatusRequest>({
    context,
    primaryKey: { ...keyFromLock, demandsOf: () => [usesTransactions] },
    ...{ lockTs: timestamp, currentTs: timestampOrLatest, callerStartTs: timestampOrLatest },
    ...{ failIfNotExist: flag, forceSyncCommit: flag },
  }),

  /** The outcome is believed only of a user who may write all the keys. */
  resolveLock: message<kvrpcpb.ResolveLockRequest>({
    context,
    keys: anyKeys,
    startVersion: { demandsOf: () => [usesTransactions] },
    commitVersion: also<bigint, kvrpcpb.ResolveLockRequest>(timestamp, (time, _config, { startVersion }) =>
      time === 0n || time > startVersion ? undefined : 'must be 0 or later than start_version',
    ),
  }),

  heartBeat: message<kvrpcpb.TxnHeartBeatRequest>({
    context,
    primaryLock: writtenKey,
    startVersion: compared,
    adviseLockTtl: lockTtl,
  }),

  pessimisticLock: message<kvrpcpb.PessimisticLockRequest>({
    ...{ context, keys: writtenKeys, startVersion: timestamp, forUpdateTs: timestamp, lockTtl },
    primaryLock: primaryOf(({ keys }) => keys.length),
    ...reservationFields,
    takesNewest: flag,
    // The store stops reading the values when they are too large together.
    returnValues: { demandsOf: (isSet, { keys }) => (isSet ? readsKeys(area, keys) : []) },
  }),

  pessimisticRollback: message<kvrpcpb.PessimisticRollbackRequest>({
    context,
    keys: writtenKeys,
    startVersion: compared,
    forUpdateTs: compared,
  }),

  checkSecondaryLocks: message<kvrpcpb.CheckSecondaryLocksRequest>({
    context,
    // The question rolls the transaction back on a key that is not locked.
    keys: { ...list(maxSecondaries, keyFromLock), demandsOf: (keys) => writesKeys(area, keys) },
    startVersion: timestamp,
  }),

  gc: message<kvrpcpb.GcRequest>({ context, safePoint: timestamp, spreadMs: boundedByHandler, convertedUpTo: bound }),

  scanLocks: message<kvrpcpb.ScanLocksRequest>({
    context,
    mayStop: flag,
    startKey: bound,
    maxVersion: timestampOrLatest,
    limit,
  }),

  validateReads: message<kvrpcpb.ValidateReadsRequest>({
    ...{ context, startVersion: compared, version: timestamp, passLocks, claimId: compared },
    keys: readKeys,
    ranges: list(maxRanges, readRange),
  }),

  awaitUnlock: message<kvrpcpb.AwaitUnlockRequest>({
    context,
    // Readers and writers meet locks, so either permission does.
    key: {
      ...key,
      demandsOf: (one, _request, allows) => (writesKeys(area, [one]).every(allows) ? [] : readsKeys(area, [one])),
    },
    lockVersion: compared,
    claim: upTo(maxNameBytes),
    waitMs: boundedByHandler,
  }),

  /** A reservation keeps writers waiting, as a lock does. So it needs the permission to write, also for what the transaction only reads. */
  claimKeys: message<kvrpcpb.ClaimKeysRequest>({
    ...{ context, claimId: compared, part: compared, age: compared, releases: flag, renews: flag },
    ...{ writtenKeys: claimed(writtenKeys), readKeys: claimed(writtenKeys), omitsForbidden: flag },
    ...{ waitMs: boundedByHandler, lockWaitMs: boundedByHandler, busyMs: boundedByHandler },
    ...{ overrulesAfterMs: compared, passedLock: compared },
    ranges: claimed(
      list<kvrpcpb.ReadRange, unknown>(maxRanges, {
        ...message<kvrpcpb.ReadRange, unknown>({ startKey: bound, endKey: bound }),
        demandsOf: ({ endKey, startKey }) => writesRange(area, startKey, endKey),
      }),
    ),
  }),

  /** Any user of transactions may follow a chain of waits. Only one who may write a transaction's primary key may speak for it. */
  txnWait: message<kvrpcpb.TxnWaitRequest>({
    context,
    waiter: {
      ...transactionName,
      demandsOf: ({ primaryLock }, { holder, isAlive }) =>
        holder !== undefined || isAlive ? writesKeys(area, [primaryLock]) : [],
    },
    holder: transactionName,
    // A field that is never left out carries the call's own permission.
    isAlive: { demandsOf: () => [usesTransactions] },
  }),

  writeEntry: message<kvrpcpb.WriteEntryRequest>({
    overrules: flag,
    context,
    key: also(writtenKey, (one) => (isEntryKey(one) ? undefined : 'belongs to no collection')),
    startTs: also<bigint, kvrpcpb.WriteEntryRequest>(timestampOrLeaders, (time, _config, { nameTs = 0n }) =>
      (time === leaderTimestamp ? nameTs : time) > 0n ? undefined : 'must be a timestamp of the scheduler',
    ),
    nameTs: timestamp,
    indexGeneration: { demandsOf: (_generation, write) => writesRows(write.key) },
    isRepeated: flag,
    // An increment, a patch and a failed condition tell the value.
    op: {
      refusalOf: (op) => (entryOps.has(op) ? undefined : `${op} is unknown`),
      demandsOf: (op, write) =>
        op === EntryOp.IncrementEntry || op === EntryOp.PatchEntry ? readsKeys(area, [write.key]) : [],
    },
    hasCondition: { demandsOf: (isSet, write) => (isSet ? readsKeys(area, [write.key]) : []) },
    ...{ value, ifCommitTs: compared, ifStartTs: compared },
    increment: valid(Number.isFinite, () => 'must be a finite number'),
    bounds: message<kvrpcpb.SumBounds, unknown>({ min: compared, max: compared }),
  }),

  fenceEntries: message<kvrpcpb.FenceEntriesRequest>({
    ...{ context, generation: compared, version: timestamp },
    collection: {
      ...valid(
        (name: string) => name !== '' && Buffer.byteLength(name) <= maxNameBytes,
        () => `must have from 1 to ${maxNameBytes} bytes`,
      ),
      demandsOf: (name) => writesKeys(area, [indexCatalogKey(name)]),
    },
  }),

  readClock: { ...message<kvrpcpb.ReadClockRequest>({ context }), demandsOf: () => [usesTransactions] },

  visitEntries: message<kvrpcpb.VisitEntriesRequest>({
    overrules: flag,
    ...{ context, ...entryRange, version: timestamp, passLocks },
    deletes: { demandsOf: (isSet, { endKey, startKey }) => (isSet ? writesRange(area, startKey, endKey) : []) },
  }),

  /** Other watchers share what the leader finds up to `upTo`, so that must not be "the latest". */
  readChanges: message<kvrpcpb.ReadChangesRequest>({
    ...{ context, ...entryRange, passLocks },
    ...{ after: compared, firstAfter: compared, upTo: timestamp, withPrevious: flag },
  }),

  awaitChange: message<kvrpcpb.AwaitChangeRequest>({
    ...{ context, ...entryRange },
    ...{ after: compared, waitMs: boundedByHandler },
    // A wrong place in the log misleads only its own subscription.
    subscription: message<kvrpcpb.FeedSubscription, unknown>({
      ...{ feed: feedName, id: compared },
      ...{ regionId: compared, logIndex: boundedByHandler, withPrevious: flag },
    }),
  }),

  readCommits: message<flotillapb.ReadCommitsRequest>({
    context,
    startKey: bound,
    endKey: bound,
    passLocks,
    after: compared,
    firstAfter: compared,
    upTo: timestamp,
    logRegionId: compared,
    logIndex: boundedByHandler,
  }),

  readRawChanges: message<flotillapb.ReadRawChangesRequest>({
    context,
    ranges: list(
      maxRanges,
      message<flotillapb.RawRange, flotillapb.ReadRawChangesRequest>({ startKey: bound, endKey: bound }),
    ),
    logRegionId: compared,
    logIndex: boundedByHandler,
    maxBytes: boundedByHandler,
  }),

  surveyCommits: message<flotillapb.SurveyCommitsRequest>({ after: compared, upTo: timestamp }),

  /** Any user with a grant may ask, and the handler leaves out what the user may not read. */
  listHolders: message<flotillapb.ListHoldersRequest>({ startVersion: { demandsOf: () => [{ type: 'membership' }] } }),

  announceAbort: message<flotillapb.AnnounceAbortRequest>({ startVersion: compared }),

  preparePurge: message<flotillapb.PreparePurgeRequest>({}),

  purgeRegion: message<flotillapb.PurgeRegionRequest>({ context, safePoint: timestamp }),

  purgeFiles: message<flotillapb.PurgeFilesRequest>({
    id: compared,
    regions: list(
      maxPurgedRegions,
      message<flotillapb.PurgedRegion, flotillapb.PurgeFilesRequest>({
        regionId: compared,
        version: compared,
        startKey: bound,
        endKey: bound,
        index: compared,
      }),
    ),
  }),

  readFeed: message<kvrpcpb.FeedRequest>({ feed: ownFeed }),

  steerFeed: message<kvrpcpb.SteerFeedRequest>({ feed: ownFeed, dropped: feedIds, wanted: feedIds }),
};
