// Removes the records of a dropped index by their range, and leaves no version. No snapshot from the safe point on has the index, so nobody
// reads the rows, and their records may go in any order. What a transaction after the safe point has left at a row stays, since it may tell
// that transaction's fate.
import type { KeyValue, StoredFamily } from '@flotilla/engine';
import { kvrpcpb } from '@flotilla/protocol';
import { compareKeys, keyText, prefixEnd, successorOf, transactionalKeyLength } from '@flotilla/region';
import { isVersionKey, laterOf, pooledUserKeyOf, versionOf } from '@flotilla/txn-format';
import type { PageHeads } from '../memory/page-heads.ts';
import { rangeWithin } from '../records/key-walk.ts';
import { contextOf, type RegionSteps } from '../region-steps.ts';
import type { RequestScope } from '../request-scope.ts';
import { CollectedRegion, CollectionRefused } from './collected-region.ts';

const { create } = kvrpcpb.RemoveRowsResponse;

/** Answers a `KvRemoveRows`. */
export async function removeRows(
  request: kvrpcpb.RemoveRowsRequest,
  steps: RegionSteps,
): Promise<kvrpcpb.RemoveRowsResponse> {
  const { from, prefix, safePoint } = request;
  const family = request.cf as StoredFamily;
  const rows = { startKey: prefix, endKey: prefixEnd(prefix) };
  const entered = steps.enter(request, { ranges: [rows] });
  if (entered.type === 'refused') return create({ regionError: entered.error });
  const region = new CollectedRegion(steps, { ...contextOf(request), term: entered.value.term });
  const { end, start } = rangeWithin(entered.value, rows.startKey, rows.endKey);
  const { pageBytes: maxBytes, removedPerRequest: limit } = steps.limits;
  const range = { start: compareKeys(from, start) > 0 ? from : start, end, limit, maxBytes };
  try {
    await region.raiseSafePoint(safePoint);
    using heads = steps.readHeads(region.context);
    const page = compareKeys(range.start, end) < 0 ? await region.read((snapshot) => snapshot.scan(family, range)) : [];
    const last = page.at(-1)?.key;
    if (last === undefined) return create();
    return { ...(await removePage(region, family, page, heads, safePoint)), resumeKey: successorOf(last) };
  } catch (error) {
    if (error instanceof CollectionRefused) return create({ regionError: error.regionError });
    throw error;
  }
}

/** The records that a region keeps about itself are neither heads nor versions. */
function removePage(
  region: CollectedRegion,
  family: StoredFamily,
  page: readonly KeyValue[],
  heads: PageHeads,
  safePoint: bigint,
) {
  const keys: Uint8Array[] = [];
  for (const { key: clusterKey, value } of family === 'write' ? page : []) {
    const key = transactionalKeyLength(clusterKey) === clusterKey.length ? pooledUserKeyOf(clusterKey) : undefined;
    if (key === undefined) continue;
    keys.push(key);
    heads.add(keyText(key), value);
  }
  const versions = page.filter(({ key }) => isVersionKey(key));
  const decide = (scope: RequestScope) => {
    const { changes } = scope;
    const due = versions.filter(({ key }) => versionOf(key) <= safePoint);
    let leavesRecords = due.length < versions.length;
    for (const { key } of due) changes.delete(family, key);
    for (const key of keys) {
      const records = scope.records(key);
      const { commit, rollback } = records.newest;
      if (records.lock !== undefined || laterOf(commit, rollback) > safePoint) {
        leavesRecords = true;
        continue;
      }
      records.deleteHead(changes);
      if (records.markedExpiry !== undefined) records.deleteMark(changes);
    }
    // These rows go without a commit, so no chunk hears of them.
    if (keys.length > 0) region.steps.knowledge.forgetColumns(region.context.regionId);
    return create({ leavesRecords });
  };
  return region.steps.change(region, create, { keys, heads, decide, hasEntered: true });
}
