import { kvrpcpb } from '@flotilla/protocol';
import { isEntryKey } from '@flotilla/region';
import { bytesOfPair, conflictError, lockedError } from './key-error.ts';
import type { TransactionLimits } from './limits.ts';
import type { DeadRangeSurvey, DeadRanges } from './memory/dead-ranges.ts';
import { isBlocking, type ReaderView, snapshotRefusal } from './read.ts';
import type { WalkedKey } from './records/key-walk.ts';
import { walkLiveKeys } from './records/live-walk.ts';
import { valueIn } from './records/version-search.ts';
import type { RecordSnapshot } from './region-storage.ts';
import { distinctKeys, type RequestScope } from './request-scope.ts';

/** What a scan needs of its leader. */
export interface ScanHelp {
  readonly limits: TransactionLimits;
  readonly dead: DeadRanges;
  readonly survey: DeadRangeSurvey | undefined;
  /** Receives the keys for a `KeyList`. */
  readonly names?: string[] | undefined;
  /** Whether an entry of a collection is left out because it has expired. */
  readonly isExpired: (key: Uint8Array, value: Uint8Array) => boolean;
}

/** Reads the keys of a region in order, as each would be read alone. */
export async function scanRegion(
  snapshot: RecordSnapshot,
  request: kvrpcpb.WholeScanRequest,
  help: ScanHelp,
): Promise<kvrpcpb.WholeScanResponse> {
  const { endKey, keysOnly, limit, mayStop, reverse: isReverse, startKey, version } = request;
  const pairs: kvrpcpb.KvPair[] = [];
  if (limit === 0) return kvrpcpb.ScanResponse.create();
  let [bytes, passed] = [0, 0];
  const { dead, limits, names, survey } = help;
  const page = { pagePairs: Math.min(limits.firstPageRecords, limit * 3 + 8), pageBytes: limits.pageBytes };
  const walk = { startKey, endKey, isReverse, ...page, version, deadAt: version, dead, survey, names };
  for await (const found of walkLiveKeys(snapshot, walk)) {
    const reading = readWalked(snapshot, found, request);
    const pair = reading instanceof Promise ? await reading : reading;
    if (pair !== undefined && !help.isExpired(pair.key, pair.value)) {
      pairs.push(keysOnly ? { ...pair, value: noBytes } : pair);
      bytes += bytesOfPair(pair);
      if (pairs.length >= limit) break;
      if (bytes >= limits.bytesPerScan) return kvrpcpb.ScanResponse.create({ pairs, isCut: true });
    }
    passed += 1;
    if (mayStop && passed >= limits.keysPerScan) return kvrpcpb.ScanResponse.create({ pairs, resumeKey: found.key });
  }
  return kvrpcpb.ScanResponse.create({ pairs });
}

const noBytes = new Uint8Array(0);

/**
 * The first key of a range that was changed by another transaction after `startVersion` and up to `version`, or may yet be by one
 * that has locked it.
 */
export async function findChange(
  snapshot: RecordSnapshot,
  range: kvrpcpb.ReadRange,
  request: Pick<kvrpcpb.ValidateReadsRequest, 'startVersion' | 'version' | 'passLocks'>,
  dead?: DeadRanges,
): Promise<kvrpcpb.KeyError | undefined> {
  const { passLocks, startVersion, version } = request;
  const reader = { version, passLocks: [...passLocks, startVersion] };
  const walk = { ...range, isReverse: false, pagePairs: 256, version, dead, deadAt: startVersion };
  for await (const found of walkLiveKeys(snapshot, walk)) {
    const error = changeOf(found, startVersion, reader);
    if (error !== undefined) return error;
  }
  return undefined;
}

/** The same for the single keys of a request. Below the safe point a change may have been collected, so the request is refused. */
export function findChangedKey(
  request: kvrpcpb.ValidateReadsRequest,
  scope: RequestScope,
): kvrpcpb.KeyError | undefined {
  const { keys, passLocks, startVersion, version } = request;
  const reader = { version, passLocks: [...passLocks, startVersion] };
  for (const key of distinctKeys(keys)) {
    const records = scope.records(key);
    const picked = records.newest.commit > startVersion ? records.newestDataUpTo(version) : undefined;
    const error = changeOf({ key, lock: records.lock, picked }, startVersion, reader);
    if (error !== undefined) return error;
  }
  return snapshotRefusal(startVersion, scope.safePoint);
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

/** Waits only for a value that has a record of its own. */
function readWalked(
  snapshot: RecordSnapshot,
  { clusterKey, key, lock, picked }: WalkedKey,
  reader: ReaderView,
): kvrpcpb.KvPair | Promise<kvrpcpb.KvPair> | undefined {
  if (lock !== undefined && isBlocking(lock, key, reader)) {
    return kvrpcpb.KvPair.create({ key, error: lockedError(key, lock) });
  }
  if (picked?.write.kind !== 'put') return undefined;
  const pairWith = (value: Uint8Array) =>
    kvrpcpb.KvPair.create(
      isEntryKey(key) ? { key, value, commitTs: picked.at, startTs: picked.write.start } : { key, value },
    );
  const { value } = picked.write;
  return value === undefined ? valueIn(snapshot, clusterKey, picked).then(pairWith) : pairWith(value);
}
