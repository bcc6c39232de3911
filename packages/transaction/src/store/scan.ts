import { kvrpcpb } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import { clusterKeyOf } from '../key-encoding.ts';
import { conflictError, lockedError } from './key-error.ts';
import { transactionalRange, type WalkedKey, walkKeys } from './key-walk.ts';
import { isBlocking, type ReaderView, snapshotRefusal } from './read.ts';
import type { RecordSnapshot } from './region-storage.ts';
import type { RequestScope } from './request-scope.ts';
import { valueIn } from './version-search.ts';

/** A scan ends early, and says so, once its pairs are as large as this. */
const maxScanBytes = 4 * 1024 * 1024;

/** Reads the keys of a region in order, as each would be read alone. */
export async function scanRegion(
  snapshot: RecordSnapshot,
  request: kvrpcpb.WholeScanRequest,
): Promise<kvrpcpb.WholeScanResponse> {
  const { limit, reverse: isReverse, version } = request;
  const pairs: kvrpcpb.KvPair[] = [];
  if (limit === 0) return kvrpcpb.ScanResponse.create();
  const range = rangeWithin(snapshot, request.startKey, request.endKey);
  let bytes = 0;
  const pagePairs = Math.min(1024, limit * 3 + 8);
  for await (const found of walkKeys(snapshot, { ...range, isReverse, pagePairs, version })) {
    const pair = await readWalked(snapshot, found, request);
    if (pair === undefined) continue;
    pairs.push(pair);
    bytes += pair.key.length + pair.value.length;
    if (pairs.length >= limit) break;
    if (bytes >= maxScanBytes) return kvrpcpb.ScanResponse.create({ pairs, isCut: true });
  }
  return kvrpcpb.ScanResponse.create({ pairs });
}

/**
 * The first key of a range that was changed by another transaction after `startVersion` and up to `version`, or may yet be by one
 * that has locked it.
 */
export async function findChange(
  snapshot: RecordSnapshot,
  range: kvrpcpb.ReadRange,
  request: Pick<kvrpcpb.ValidateReadsRequest, 'startVersion' | 'version' | 'passLocks'>,
): Promise<kvrpcpb.KeyError | undefined> {
  const { passLocks, startVersion, version } = request;
  const reader = { version, passLocks: [...passLocks, startVersion] };
  const within = rangeWithin(snapshot, range.startKey, range.endKey);
  for await (const found of walkKeys(snapshot, { ...within, isReverse: false, pagePairs: 256, version })) {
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
  for (const key of keys) {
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

async function readWalked(
  snapshot: RecordSnapshot,
  { clusterKey, key, lock, picked }: WalkedKey,
  reader: ReaderView,
): Promise<kvrpcpb.KvPair | undefined> {
  if (lock !== undefined && isBlocking(lock, key, reader)) {
    return kvrpcpb.KvPair.create({ key, error: lockedError(key, lock) });
  }
  if (picked?.write.kind !== 'put') return undefined;
  return kvrpcpb.KvPair.create({ key, value: await valueIn(snapshot, clusterKey, picked) });
}

/** A range of users' keys, as far as the region reaches, as keys of the cluster. An empty end is open. */
function rangeWithin(
  snapshot: RecordSnapshot,
  startKey: Uint8Array,
  endKey: Uint8Array,
): { readonly start: Uint8Array; readonly end: Uint8Array } {
  const region = transactionalRange(snapshot);
  const start = clusterKeyOf(startKey);
  const end = endKey.length === 0 ? region.end : clusterKeyOf(endKey);
  return {
    start: compareKeys(start, region.start) > 0 ? start : region.start,
    end: compareKeys(end, region.end) < 0 ? end : region.end,
  };
}
