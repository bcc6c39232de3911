// A build of an index brings the rows of one snapshot's entries, in the order of their keys. Since before that snapshot, every writer that
// changes an entry's rows has left a record at their keys, and none of those records is collected yet. So a row whose key has no record is
// still its entry's, and is committed at once. Any other row is left to a transaction, unless it is stored as it was asked for.
import { kvrpcpb } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import { assert } from '@flotilla/runtime';
import { maxTimestamp, withFixedExpiry } from '@flotilla/txn-format';
import { commitTimestampOf } from '../commit-timestamp.ts';
import { noTimestamps, whenStamped } from '../committer/step-timestamps.ts';
import type { HeldKeys } from '../latches.ts';
import type { KeyRecords } from '../records/key-records.ts';
import { contextOf, type RegionSteps } from '../region-steps.ts';
import type { RequestScope } from '../request-scope.ts';

const { create } = kvrpcpb.FillRowsResponse;

/** Answers a `KvFillRows`. */
export async function fillRows(
  request: kvrpcpb.FillRowsRequest,
  steps: RegionSteps,
): Promise<kvrpcpb.FillRowsResponse> {
  const { keys, values, version } = request;
  const entered = steps.enter(request, { keys }, 'write');
  if (entered.type === 'refused') return create({ regionError: entered.error });
  const context = contextOf(request);
  using heads = steps.readHeads(context);
  await heads.read(keys);
  let start = 0n;
  const whenLatched = (held: HeldKeys) =>
    whenStamped(steps, held, 1, ([fetched = 0n]) => {
      start = fetched;
      return fetched === 0n ? noTimestamps : undefined;
    });
  const decide = (scope: RequestScope) => {
    if (version <= scope.safePoint) return create({ left: keys.map((_, at) => at) });
    const commit = commitTimestampOf({ givenOut: start, readUpTo: start, newestCommit: 0n });
    assert(commit !== undefined, 'a key without a record has no later commit');
    const nowMs = steps.nowMs();
    const left: number[] = [];
    for (const [at, key] of keys.entries()) {
      const value = withFixedExpiry(values[at] as Uint8Array, nowMs);
      const records = scope.records(key);
      if (hasNoRecord(records)) records.commitAtOnce(scope.changes, { kind: 'put', start, value }, commit);
      else if (!holds(records, value)) left.push(at);
    }
    return create({ left });
  };
  const step = {
    keys,
    addsData: true,
    decide,
    whenLatched,
    computed: () => 1n,
    needsSafePoint: true,
    hasEntered: true,
  };
  // A transaction knows how to wait for a reservation.
  return await steps.change({ context }, create, {
    ...step,
    heads,
    whenReserved: () => create({ left: keys.map((_, at) => at) }),
  });
}

function hasNoRecord({ lock, newest }: KeyRecords): boolean {
  return lock === undefined && newest.commit === 0n && newest.rollback === 0n;
}

/** A long value is not read, and counts as another. */
function holds(records: KeyRecords, value: Uint8Array): boolean {
  const stored = records.lock === undefined ? records.newestDataUpTo(maxTimestamp)?.write.value : undefined;
  return stored !== undefined && compareKeys(stored, value) === 0;
}
