import type { StoredFamily } from '@flotilla/engine';
import { flotillapb, raft_cmdpb } from '@flotilla/protocol';
import type { LeaderView, RaftStoreHandle } from '@flotilla/raftstore';
import { intersectionOf, isKeyInRegion, type KeyRange, keyText, successorOf } from '@flotilla/region';
import { assert } from '@flotilla/runtime';

type Store = Pick<RaftStoreHandle, 'execute' | 'leaderView' | 'status'>;
type Request = flotillapb.ReadRawChangesRequest;
type Response = flotillapb.ReadRawChangesResponse;

/** One answer reads no more of the log, unless a single entry is larger. The store's thread does nothing else meanwhile. */
const maxPageBytes = 1024 * 1024;
const noValue = new Uint8Array(0);

/**
 * Tells an archive which keys of some ranges a region has changed since a place in its log, with the values that the keys have now. The
 * read is linearizable, so a later answer never has an earlier value.
 *
 * @throws {DamageError}
 */
export async function readRawChanges(store: Store, request: Request): Promise<Response> {
  const { peer, regionEpoch, regionId = 0 } = request.context ?? {};
  const header = raft_cmdpb.RaftRequestHeader.create({ regionId, regionEpoch, peer });
  assert(store.leaderView !== undefined, 'a store that serves transactions offers views');
  const before = store.leaderView(header);
  if (before.type === 'refused') return flotillapb.ReadRawChangesResponse.create({ regionError: before.error });
  // Any read has a quorum confirm the leader.
  const get = { cf: 'default', key: before.view.region.startKey };
  const requests = [raft_cmdpb.Request.create({ cmdType: raft_cmdpb.CmdType.Get, get })];
  const { response } = await store.execute(raft_cmdpb.RaftCmdRequest.create({ header, requests }));
  const error = response.header?.error;
  const seen = error === undefined ? store.leaderView(header) : ({ type: 'refused', error } as const);
  if (seen.type === 'refused') return flotillapb.ReadRawChangesResponse.create({ regionError: seen.error });
  const { commitIndex = 0 } = store.status(regionId).find(({ region }) => region?.id === regionId) ?? {};
  return { ...changesIn(seen.view, request), commitIndex };
}

function changesIn(view: LeaderView, request: Request): Response {
  const { appliedIndex = 0, region } = view;
  const ranges = request.ranges.flatMap((range) => intersectionOf(range, region) ?? []);
  const since = { regionId: request.logRegionId, index: request.logIndex };
  const page = view.readLog?.(since, Math.min(request.maxBytes, maxPageBytes));
  if (page === undefined) {
    const answer = { unknownRanges: ranges, logRegionId: region.id, logIndex: appliedIndex };
    return flotillapb.ReadRawChangesResponse.create(answer);
  }
  const unknownRanges: KeyRange[] = page.mergedRegions.flatMap((merged) =>
    ranges.flatMap((range) => intersectionOf(range, merged) ?? []),
  );
  const changes: flotillapb.RawChange[] = [];
  const told = new Set<`${StoredFamily} ${string}`>();
  // Values that later entries have replaced can be far larger than those of this page.
  let room = page.bytes + Math.min(request.maxBytes, maxPageBytes);
  for (const { family, key } of page.writes) {
    if (!ranges.some((range) => isKeyInRegion(key, range))) continue;
    if (told.size === told.add(`${family} ${keyText(key)}`).size) continue;
    const value = room > 0 ? view.get(family, key) : undefined;
    if (room > 0) changes.push({ cf: family, key, value: value ?? noValue, isDeleted: value === undefined });
    else unknownRanges.push({ startKey: key, endKey: successorOf(key) });
    room -= value?.length ?? 0;
  }
  const latest = new Map(page.machineWrites.map((write) => [keyText(write.key), write]));
  for (const { key, value } of latest.values()) {
    if (!ranges.some((range) => isKeyInRegion(key, range))) continue;
    changes.push({ cf: 'default', key, value: value ?? noValue, isDeleted: value === undefined });
  }
  const { index: logIndex, regionId: logRegionId } = page.reached;
  return flotillapb.ReadRawChangesResponse.create({ changes, unknownRanges, logRegionId, logIndex });
}
