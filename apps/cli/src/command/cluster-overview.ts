import type { StoreReport } from '@flotilla/client';
import type { flotillapb, metapb } from '@flotilla/protocol';
import type { StoreLabel } from '@flotilla/scheduler-client';

/** One peer of a region: where it is, and what its store says of it if the store answered. */
export interface PeerStatus {
  readonly peer: metapb.Peer;
  readonly isLeader: boolean;
  readonly report: flotillapb.RegionStatus | undefined;
}

/** One region with its peers. */
export interface RegionOverview {
  readonly region: metapb.Region;
  readonly leader: metapb.Peer | undefined;
  readonly peers: readonly PeerStatus[];
}

/** One store with its own report. */
export interface StoreOverview {
  readonly report: StoreReport;
  readonly labels?: readonly StoreLabel[] | undefined;
  readonly regions: number;
  readonly leaders: number;
}

/** A cluster at a glance. Its parts were asked one after the other, so they may differ by a moment. */
export interface ClusterOverview {
  readonly clusterId: number;
  readonly stores: readonly StoreOverview[];
  readonly regions: readonly RegionOverview[];
}
