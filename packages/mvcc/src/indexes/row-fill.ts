// A build of an index brings the rows of one snapshot's entries, in the order of their keys. Since before that snapshot, every writer that
// changes an entry's rows has left a record at their keys, and none of those records is collected yet. So a row whose key has no record is
// still its entry's, and is committed at once. Any other row is left to a transaction, unless it is stored as it was asked for.
//
// One read of the page's range tells which keys have a record. Only where many more stored rows lie between them is each key looked up.
import { type errorpb, kvrpcpb } from '@flotilla/protocol';
import { compareKeys, successorOf } from '@flotilla/region';
import { assert, firstWhere } from '@flotilla/runtime';
import { clusterKeyOf, compareAsClusterKey, maxTimestamp, withFixedExpiry } from '@flotilla/txn-format';
import { commitTimestampOf } from '../commit-timestamp.ts';
import { fetchTimestamps, noTimestamps } from '../entries/step-timestamps.ts';
import type { HeldKeys } from '../latches.ts';
import type { KeyRecords } from '../records/key-records.ts';
import { contextOf, type RegionSteps } from '../region-steps.ts';
import type { RecordSnapshot } from '../region-storage.ts';
import type { RequestScope } from '../request-scope.ts';

const { create } = kvrpcpb.FillRowsResponse;
/** Passing so many records costs about as much as looking one up. */
const recordsPerLookup = 2;

/** Answers a `KvFillRows`. */
export async function fillRows(
  request: kvrpcpb.FillRowsRequest,
  steps: RegionSteps,
): Promise<kvrpcpb.FillRowsResponse> {
  const { keys, values, version } = request;
  const entered = steps.enter(request, { keys }, 'write');
  if (entered.type === 'refused') return create({ regionError: entered.error });
  // What is read under the latches holds only until another leader may have written.
  const context = { ...contextOf(request), term: entered.value.term };
  const range = { startKey: keys[0] as Uint8Array, endKey: successorOf(keys.at(-1) as Uint8Array) };
  let isNew: Uint8Array;
  let start = 0n;
  const whenLatched = async (held: HeldKeys): Promise<errorpb.Error | undefined> => {
    const read = async (snapshot: RecordSnapshot) => {
      isNew = await findNewKeys(snapshot, keys, steps);
      return create();
    };
    const { regionError } = await steps.withSnapshot({ context }, create, read, range);
    if (regionError !== undefined) return regionError;
    // Readers wait from now on, since one that comes later may have a later timestamp than the one that is fetched here.
    held.visibleFrom = 1n;
    start = (await fetchTimestamps(steps, 1))?.[0] ?? 0n;
    return start === 0n ? noTimestamps : undefined;
  };
  const decide = (scope: RequestScope) => {
    if (version <= scope.safePoint) return create({ left: keys.map((_, at) => at) });
    const commit = commitTimestampOf({ givenOut: start, readUpTo: start, newestCommit: 0n });
    assert(commit !== undefined, 'a key without a record has no later commit');
    const nowMs = steps.nowMs();
    const left: number[] = [];
    for (const [at, key] of keys.entries()) {
      const value = withFixedExpiry(values[at] as Uint8Array, nowMs);
      const records = isNew[at] === 1 ? scope.newRecords(key) : scope.records(key);
      steps.hits.unreadRows += isNew[at] as number;
      if (hasNoRecord(records)) records.commitAtOnce(scope.changes, { kind: 'put', start, value }, commit);
      else if (!holds(records, value)) left.push(at);
    }
    return create({ left });
  };
  const step = { keys, addsData: true, decide, whenLatched, computed: () => 1n, needsSafePoint: true, isGroup: true };
  // A transaction knows how to wait for a reservation.
  return steps.change({ context }, create, { ...step, whenReserved: () => create({ left: keys.map((_, at) => at) }) });
}

/** Has a 1 for each key that is known to have no head. Every key that has a lock or a version has one. */
async function findNewKeys(snapshot: RecordSnapshot, keys: readonly Uint8Array[], { limits }: RegionSteps) {
  const isNew = new Uint8Array(keys.length);
  const end = successorOf(clusterKeyOf(keys.at(-1) as Uint8Array));
  let passed = 0;
  for (let next = 0, limit = limits.probedRows; next < keys.length && passed <= recordsPerLookup * next;) {
    const start = clusterKeyOf(keys[next] as Uint8Array);
    const page = await snapshot.scan('write', { start, end, limit, maxBytes: limits.pageBytes });
    if (page.length === 0) return isNew.fill(1, next);
    for (const { key: stored } of page) {
      const at = firstWhere(next, keys.length, (one) => compareAsClusterKey(keys[one] as Uint8Array, stored) >= 0);
      isNew.fill(1, next, at);
      next = at < keys.length && compareAsClusterKey(keys[at] as Uint8Array, stored) === 0 ? at + 1 : at;
    }
    passed += page.length;
    limit = limits.firstPageRecords;
  }
  return isNew;
}

function hasNoRecord({ lock, newest }: KeyRecords): boolean {
  return lock === undefined && newest.commit === 0n && newest.rollback === 0n;
}

/** A long value is not read, and counts as another. */
function holds(records: KeyRecords, value: Uint8Array): boolean {
  const stored = records.lock === undefined ? records.newestDataUpTo(maxTimestamp)?.write.value : undefined;
  return stored !== undefined && compareKeys(stored, value) === 0;
}
