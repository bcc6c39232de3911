import { Buffer } from 'node:buffer';
import { metapb, schedulerpb } from '@flotilla/protocol';

/** How large a cluster is. */
export interface ClusterSize {
  readonly stores: number;
  readonly regions: number;
}

const bytesPerMiB = 2 ** 20;
const minuteMs = 60_000;
/** The first id of the simulated stores: above the ids that the scheduler gives to the measured node. */
const firstStoreId = 1_001;
const firstRegionId = 10_000;

/** The store with a number from 0, at an address of this machine. */
export function storeOf(position: number, address: string): metapb.Store {
  return metapb.Store.create({ id: firstStoreId + position, address });
}

/** The position of the store that leads a region. */
export function leaderOf(index: number, { stores }: ClusterSize): number {
  return index % stores;
}

/**
 * A region's heartbeat for one minute: three replicas in their places, and traffic as clusters have it. One region in three is used at all,
 * a few of them are a hundred times as busy as most, and nothing stays quite as it was.
 */
export function reportOf(index: number, minute: number, size: ClusterSize): schedulerpb.RegionHeartbeatRequest {
  const id = firstRegionId + index * 4;
  const peers = [0, 1, 2].map((step) => {
    return metapb.Peer.create({ id: id + 1 + step, storeId: firstStoreId + ((index + step * 7) % size.stores) });
  });
  const keysWritten =
    index % 3 === 0 ? Math.round((300_000 / (1 + ((index * 7919) % 1_000))) * waveOf(index, minute)) : 0;
  const keysRead = 3 * keysWritten;
  return schedulerpb.RegionHeartbeatRequest.create({
    region: metapb.Region.create({
      id,
      startKey: index === 0 ? new Uint8Array(0) : keyOf(index),
      endKey: index === size.regions - 1 ? new Uint8Array(0) : keyOf(index + 1),
      regionEpoch: { version: 5, confVer: 5 },
      peers,
    }),
    leader: peers[0],
    approximateSize: 96 * bytesPerMiB,
    approximateKeys: 960_000,
    term: 6,
    flow: schedulerpb.RegionFlow.create({
      ...{ keysWritten, bytesWritten: 200 * keysWritten, keysRead, bytesRead: 200 * keysRead },
      intervalMs: minuteMs,
    }),
  });
}

/** Rises and falls from minute to minute, for each region in its own time. */
function waveOf(index: number, minute: number): number {
  return 1 + 0.5 * Math.sin((minute + index) / 7);
}

/** The first key of a region: a user's key of usual length. */
function keyOf(index: number): Uint8Array {
  return Buffer.from(`ruser:${String(index).padStart(12, '0')}`);
}
