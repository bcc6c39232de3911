// The check of every request against its region. A request names a region and keys, and nothing before the store compares the two. A view
// reads any key of the store's database, and latches and the max read timestamp belong to the whole store. So every call passes
// `checkRegion` before it latches, decides or remembers anything.
//
// Once is enough for a call: each later view is for the same epoch, and so for the same range.
import { errorpb, type kvrpcpb } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import { clusterKeyOf, compareAsClusterKey, holdsKey } from '@flotilla/txn-format';
import type { RegionOutcome, RegionStorage, RegionView, ReplicaView } from './region-storage.ts';

/** The users' keys that a request names. */
export interface NamedKeys {
  /** Each must lie in the region. */
  readonly keys?: readonly Uint8Array[];
  /** Each must reach into the region, and is served only as far as the region goes. An empty bound is open. */
  readonly ranges?: readonly kvrpcpb.ReadRange[];
}

const noReplicaViews = errorpb.Error.create({
  message: 'the store answers no nearby reads',
  serverIsBusy: errorpb.ServerIsBusy.create({ reason: 'no nearby reads' }),
});

/** A view of the region, if this store leads it, the context has its epoch, and the region has what the request names. Changes nothing. */
export function checkRegion(
  storage: RegionStorage,
  context: kvrpcpb.Context,
  named: NamedKeys,
): RegionOutcome<RegionView> {
  return withKeys(storage.view(context), named);
}

/** As `checkRegion`, for a replica that need not lead. */
export function checkReplica(
  storage: RegionStorage,
  context: kvrpcpb.Context,
  named: NamedKeys,
): RegionOutcome<ReplicaView> {
  return withKeys(storage.replicaView?.(context) ?? { type: 'refused', error: noReplicaViews }, named);
}

function withKeys<View extends RegionView>(view: RegionOutcome<View>, named: NamedKeys): RegionOutcome<View> {
  if (view.type === 'refused') return view;
  const outside = firstKeyOutside(view.value, named);
  return outside === undefined ? view : { type: 'refused', error: keyNotInRegion(view.value, outside) };
}

function firstKeyOutside(region: RegionView, { keys, ranges }: NamedKeys): Uint8Array | undefined {
  return keys?.find((key) => !holdsKey(region, key)) ?? ranges?.find((range) => liesOutside(region, range))?.startKey;
}

/** A range without any key lies outside no region. */
function liesOutside(region: RegionView, { endKey, startKey }: kvrpcpb.ReadRange): boolean {
  if (endKey.length > 0 && compareKeys(startKey, endKey) >= 0) return false;
  const isBehind = startKey.length > 0 && region.endKey.length > 0 && compareAsClusterKey(startKey, region.endKey) >= 0;
  const isBefore = endKey.length > 0 && compareAsClusterKey(endKey, region.startKey) <= 0;
  return isBehind || isBefore;
}

function keyNotInRegion({ endKey, regionId, startKey }: RegionView, key: Uint8Array): errorpb.Error {
  return errorpb.Error.create({
    message: `the key is outside region ${regionId}`,
    keyNotInRegion: { key: clusterKeyOf(key), regionId, startKey, endKey },
  });
}
