import { types } from 'node:util';
import { kvrpcpb } from '@flotilla/protocol';
import { isEntryKey, keyText } from '@flotilla/region';
import type { Clock } from '@flotilla/runtime';
import { bytesOfPair, conflictError, lockedError } from '../key-error.ts';
import type { TransactionLimits } from '../limits.ts';
import type { RunRecorder, TombstoneRuns } from '../memory/tombstone-runs.ts';
import { markKeyOf } from '../records/expiry-mark.ts';
import type { WalkedKey } from '../records/key-walk.ts';
import type { Lock } from '../records/lock-record.ts';
import { LongValues } from '../records/long-values.ts';
import { valueIn } from '../records/version-search.ts';
import type { Version } from '../records/write-record.ts';
import type { RecordSnapshot } from '../region-storage.ts';
import type { RequestScope } from '../request-scope.ts';
import { LiveWalk } from './live-walk.ts';
import { isBlocking, type ReaderView, snapshotRefusal } from './read.ts';

/** What a scan needs of its leader. */
export interface ScanHelp {
  readonly clock: Clock;
  readonly limits: TransactionLimits;
  readonly tombstones: TombstoneRuns;
  readonly recorder: RunRecorder | undefined;
  readonly mayBeLocked: ((key: Uint8Array) => boolean) | undefined;
  /** Whether an entry of a collection is left out because it has expired. */
  readonly isExpired: (key: Uint8Array, value: Uint8Array) => boolean;
  /** The scan stops after so many expired entries, whose expiries have to be committed before it is answered. */
  readonly mostExpired?: number | undefined;
  readonly selection?: Selection | undefined;
}

/** Which of the pairs that a scan finds it returns. */
export interface Selection {
  /** Whether `takes` needs more of a value than its expiry. */
  readonly needsValues: boolean;
  /** Whether the scan has to stop, since its answer is large enough. */
  readonly isFull?: boolean;
  /** Hears of each key that the scan passes, whether it is there, deleted or locked, before anything else is asked about that key. */
  notePassed?(found: WalkedKey): void;
  /** Comes before `takes`, also for a pair that has expired. The scan waits for a promise, during which other work runs. */
  prepare?(key: Uint8Array, value: Uint8Array): Promise<void> | undefined;
  /** Is called once for each pair up to the scan's last key, and for no other. */
  takes(key: Uint8Array, value: Uint8Array): boolean;
}

/** The most keys whose long values are looked for in one stretch of the database. */
const maxLongValues = 1_024;

/** Reads the keys of a region in order, as each would be read alone. */
export async function scanRegion(
  snapshot: RecordSnapshot,
  request: kvrpcpb.ScanRequest,
  help: ScanHelp,
): Promise<kvrpcpb.ScanResponse> {
  const { keysOnly, limit, mayStop, reverse } = request;
  if (limit === 0) return kvrpcpb.ScanResponse.create();
  const { clock, isExpired, limits, selection } = help;
  const needsValues = !keysOnly || selection?.needsValues === true;
  const walk = walkOf(snapshot, request, help);
  const pairs: kvrpcpb.KvPair[] = [];
  const end = (fields: Partial<kvrpcpb.ScanResponse>): kvrpcpb.ScanResponse => {
    walk.end();
    return kvrpcpb.ScanResponse.create(fields);
  };
  let bytes = 0;
  let passed = 0;
  let expired = 0;
  const mostPassed = mayStop ? limits.keysPerScan : Infinity;
  const mostExpired = help.mostExpired ?? Infinity;
  const untilMs = mayStop ? clock.monotonicMs() + limits.scanMs : Infinity;
  let lastKey: Uint8Array | undefined;
  const endIfLate = () =>
    lastKey !== undefined && clock.monotonicMs() >= untilMs ? end({ pairs, resumeKey: lastKey }) : undefined;
  const pairOfReading = ({ key, lock, picked }: WalkedKey, reading: Reading): kvrpcpb.KvPair | undefined => {
    if (reading === undefined) return undefined;
    if (reading === 'locked') return kvrpcpb.KvPair.create({ key, error: lockedError(key, lock as Lock) });
    if (isExpired(key, reading)) expired += 1;
    else if (selection?.takes(key, reading) !== false)
      return pairOf(key, keysOnly ? noBytes : reading, picked as Version);
    return undefined;
  };
  /** Returns the response if the key is its last. */
  const add = (found: WalkedKey, reading: Reading): kvrpcpb.ScanResponse | undefined => {
    selection?.notePassed?.(found);
    const pair = pairOfReading(found, reading);
    if (pair !== undefined) {
      pairs.push(pair);
      bytes += bytesOfPair(pair);
      if (pairs.length >= limit) return end({ pairs });
      if (bytes >= limits.bytesPerScan) return end({ pairs, isCut: true });
    }
    passed += 1;
    lastKey = found.key;
    const mustStop = passed >= mostPassed || expired >= mostExpired || selection?.isFull === true;
    return mustStop ? end({ pairs, resumeKey: lastKey }) : undefined;
  };
  /** As `add`, and with a promise if the selection has to wait. */
  const addPrepared = (found: WalkedKey, reading: Reading) => {
    const preparing = typeof reading === 'object' ? selection?.prepare?.(found.key, reading) : undefined;
    return preparing === undefined ? add(found, reading) : preparing.then(() => add(found, reading) ?? endIfLate());
  };
  /** A long value takes a round trip to another thread. Its neighbours are probably alike, and share that round trip. */
  const addLong = async (first: WalkedKey) => {
    // As many keys without a pair are expected as were passed so far.
    const wanted = Math.min(limit - pairs.length + (passed - pairs.length), mostPassed - passed, maxLongValues);
    const group = [first, ...takeUpTo(walk, wanted - 1)];
    const readings = group.map((found, at) => (at === 0 ? 'long' : readWalked(snapshot, found, request, needsValues)));
    const long = group.filter((_, at) => readings[at] === 'long');
    const values = new LongValues(snapshot, long, reverse, limits);
    for (const [at, found] of group.entries()) {
      const reading = readings[at];
      if (reading === 'long' && values.needsLoad) {
        const late = endIfLate();
        if (late !== undefined) return late;
        await values.load();
      }
      const adding = addPrepared(found, reading === 'long' ? values.take() : reading);
      const response = adding && (await adding);
      if (response !== undefined) return response;
    }
    return undefined;
  };
  while (walk.needsLoad) {
    const late = endIfLate();
    if (late !== undefined) return late;
    // As many deleted keys are expected as were passed so far.
    await walk.load(limit - pairs.length + (passed - pairs.length));
    for (let found = walk.take(); found !== undefined; found = walk.take()) {
      const reading = readWalked(snapshot, found, request, needsValues);
      const adding = reading === 'long' ? addLong(found) : addPrepared(found, reading);
      const response = adding && 'then' in adding ? await adding : adding;
      if (response !== undefined) return response;
    }
  }
  return end({ pairs, isLast: true });
}

/** The next keys, as far as the walk has read them already. */
function takeUpTo(walk: LiveWalk, count: number): WalkedKey[] {
  const keys: WalkedKey[] = [];
  while (keys.length < count) {
    const found = walk.take();
    if (found === undefined) break;
    keys.push(found);
  }
  return keys;
}

function walkOf(
  snapshot: RecordSnapshot,
  { endKey, limit, reverse, startKey, version }: kvrpcpb.ScanRequest,
  { limits, mayBeLocked, recorder, tombstones }: ScanHelp,
): LiveWalk {
  return new LiveWalk(snapshot, {
    startKey,
    endKey,
    isReverse: reverse,
    pagePairs: Math.min(limits.firstPageRecords, limit + 1),
    pageBytes: limits.pageBytes,
    version,
    deletedAt: version,
    tombstones,
    recorder,
    walkedVersions: limits.walkedVersions,
    mayBeLocked,
  });
}

const noBytes = new Uint8Array(0);

/** The most entries that one request counts. */
export const countedPerRequest = 4_096;

/**
 * Whether an entry counts as changed because it has expired. Reads leave such an entry out even while a reservation puts the commit of its expiry
 * off, so the records alone do not show the change.
 */
export type ExpiryCheck = (key: Uint8Array, value: Uint8Array) => boolean;

/**
 * The first key of a range that was changed by another transaction after `startVersion` and up to `version`, or may yet be by one
 * that has locked it.
 */
export async function findChange(
  snapshot: RecordSnapshot,
  range: kvrpcpb.ReadRange,
  request: Pick<kvrpcpb.ValidateReadsRequest, 'startVersion' | 'version' | 'passLocks'>,
  {
    isExpired,
    limits,
    mayBeLocked,
    tombstones,
  }: Pick<ScanHelp, 'isExpired' | 'limits' | 'tombstones'> & Partial<Pick<ScanHelp, 'mayBeLocked'>>,
): Promise<kvrpcpb.KeyError | undefined> {
  const { passLocks, startVersion, version } = request;
  const reader = { version, passLocks: [...passLocks, startVersion] };
  const walk = new LiveWalk(snapshot, {
    ...range,
    isReverse: false,
    pagePairs: 256,
    version,
    tombstones,
    deletedAt: startVersion,
    mayBeLocked,
  });
  /** Waits only for a long value that may have expired. */
  const check = (found: WalkedKey): kvrpcpb.KeyError | undefined | Promise<kvrpcpb.KeyError | undefined> => {
    const { clusterKey, key, lock, picked } = found;
    const error = changeOf(found, startVersion, reader);
    if (error !== undefined || lock !== undefined || picked?.write.kind !== 'put' || !isEntryKey(key)) return error;
    const expiryOf = (value: Uint8Array) => (isExpired(key, value) ? expiredError(key, request) : undefined);
    if (picked.write.value !== undefined) return expiryOf(picked.write.value);
    return isLasting(snapshot, found) ? undefined : valueIn(snapshot, clusterKey, picked).then(expiryOf);
  };
  const checkWithNeighbours = async (first: Promise<kvrpcpb.KeyError | undefined>) => {
    const others = takeUpTo(walk, limits.valuesReadTogether).map(async (found) => check(found));
    return (await Promise.all([first, ...others])).find((error) => error !== undefined);
  };
  while (walk.needsLoad) {
    await walk.load();
    for (let found = walk.take(); found !== undefined; found = walk.take()) {
      const checking = check(found);
      const error = types.isPromise(checking) ? await checkWithNeighbours(checking) : checking;
      if (error !== undefined) return error;
    }
  }
  return undefined;
}

/** Each key once, by its `keyText`. */
export function byName(keys: readonly Uint8Array[]): Map<string, Uint8Array> {
  const named = new Map<string, Uint8Array>();
  for (const key of keys) named.set(keyText(key), key);
  return named;
}

/** As `findChange`, for single keys with their `keyText`. Below the safe point a change may have been collected, so the request is refused. */
export function findChangedKey(
  keys: Iterable<readonly [string, Uint8Array]>,
  request: Pick<kvrpcpb.ValidateReadsRequest, 'startVersion' | 'version' | 'passLocks'>,
  scope: RequestScope,
  isExpired: ExpiryCheck,
): kvrpcpb.KeyError | undefined {
  const { passLocks, startVersion, version } = request;
  const reader = { version, passLocks: [...passLocks, startVersion] };
  for (const [name, key] of keys) {
    const records = scope.currentRecords(key, name);
    const picked = records.newest.commit > startVersion ? records.newestDataUpTo(version) : undefined;
    const error = changeOf({ key, lock: records.lock, picked }, startVersion, reader);
    if (error !== undefined) return error;
    const read = records.isEntry && records.lock === undefined ? records.newestDataUpTo(version)?.write : undefined;
    if (read?.kind === 'put' && isExpired(key, records.valueOf(read))) return expiredError(key, request);
  }
  return snapshotRefusal(startVersion, scope.safePoint);
}

function expiredError(
  key: Uint8Array,
  { startVersion, version }: Pick<kvrpcpb.ValidateReadsRequest, 'startVersion' | 'version'>,
): kvrpcpb.KeyError {
  return { ...conflictError(key, key, startVersion, version), takenKey: key };
}

/** Whether an entry is known to have no expiry, without a look at its value. */
function isLasting(snapshot: RecordSnapshot, { clusterKey, newestCommit, picked }: WalkedKey): boolean {
  return picked?.at === newestCommit && snapshot.getSync('lock', markKeyOf(clusterKey)) === undefined;
}

function changeOf(
  { key, lock, picked }: Omit<WalkedKey, 'clusterKey'>,
  start: bigint,
  reader: ReaderView,
): kvrpcpb.KeyError | undefined {
  if (picked !== undefined && picked.at > start && picked.write.start !== start) {
    return conflictError(key, key, start, picked.at);
  }
  return lock !== undefined && isBlocking(lock, key, reader) ? lockedError(key, lock) : undefined;
}

/** What a reader finds at a key: its value, a lock in the way, or nothing. */
type Reading = Uint8Array | 'locked' | undefined;

/** `long` stands for a value that has a record of its own. A scan of keys alone needs such a value only for the expiry in its first bytes. */
function readWalked(
  snapshot: RecordSnapshot,
  found: WalkedKey,
  reader: ReaderView,
  needsValues: boolean,
): Reading | 'long' {
  const { key, lock, picked } = found;
  if (lock !== undefined && isBlocking(lock, key, reader)) return 'locked';
  if (picked?.write.kind !== 'put') return undefined;
  const { value } = picked.write;
  if (value !== undefined) return value;
  return !needsValues && (!isEntryKey(key) || isLasting(snapshot, found)) ? noBytes : 'long';
}

/** The pair of a scan, with the timestamps of an entry. */
export function pairOf(key: Uint8Array, value: Uint8Array, { at, write }: Version): kvrpcpb.KvPair {
  return kvrpcpb.KvPair.create(isEntryKey(key) ? { key, value, commitTs: at, startTs: write.start } : { key, value });
}
