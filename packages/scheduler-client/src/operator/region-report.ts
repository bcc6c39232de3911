import type { metapb, schedulerpb } from '@flotilla/protocol';

/** The reported state of a region, apart from its leader. */
export interface RegionCondition {
  readonly region: metapb.Region;
  /** Peers that have not caught up with the log since they were added. */
  readonly pendingPeers: readonly metapb.Peer[];
  /** Peers that the leader has not heard of for a while. */
  readonly downPeers: readonly schedulerpb.DownPeer[];
  /** Bytes of keys and values, roughly; 0 while unknown. */
  readonly approximateSize: number;
  /** Keys, roughly; 0 while unknown. */
  readonly approximateKeys: number;
  /** The read and write traffic between the last two reports. */
  readonly flow: schedulerpb.RegionFlow | undefined;
  /** The leader's term; 0 while unknown. */
  readonly term: number;
  /** Whether its keys have to stay in a region of their own; unset where nobody has said so. */
  readonly neverMerges?: boolean;
}

/** A region as its leader's latest heartbeat told. */
export interface RegionReport extends RegionCondition {
  readonly leader: metapb.Peer;
}

/** The state of a region that no leader has reported yet. */
export function unreportedRegion(region: metapb.Region): RegionCondition & { readonly leader: undefined } {
  const stats = { approximateSize: 0, approximateKeys: 0, flow: undefined, term: 0 };
  return { region, leader: undefined, pendingPeers: [], downPeers: [], ...stats };
}

/** The report that a heartbeat carries. */
export function reportOf(
  heartbeat: schedulerpb.RegionHeartbeatRequest,
  region: metapb.Region,
  leader: metapb.Peer,
): RegionReport {
  const { pendingPeers, downPeers, approximateSize, approximateKeys, flow, term, neverMerges } = heartbeat;
  const stats = { approximateSize, approximateKeys, flow, term };
  return { region, leader, pendingPeers, downPeers, ...stats, ...(neverMerges ? { neverMerges } : {}) };
}

/** Whether a report has an older term than the known one, and so comes from a deposed leader. */
export function isTermStale(term: number, known: RegionCondition | undefined): boolean {
  return known !== undefined && term > 0 && term < known.term;
}
