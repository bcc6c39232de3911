import type { metapb, schedulerpb } from '@flotilla/protocol';

/** The reported state of a region, apart from its leader. */
export interface RegionCondition {
  readonly region: metapb.Region;
  /** Peers that the leader's log is not known to reach. Nothing may rely on them. */
  readonly pendingPeers: readonly metapb.Peer[];
  /** Those of the pending peers that the leader has not heard from yet. The others lag. */
  readonly unheardPeerIds?: readonly number[];
  /** The peers on nodes that cannot run the region's machine. */
  readonly unfitPeerIds?: readonly number[];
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
  const unheard = heartbeat.unheardPeerIds.length > 0 && { unheardPeerIds: heartbeat.unheardPeerIds };
  const unfit = heartbeat.unfitPeerIds.length > 0 && { unfitPeerIds: heartbeat.unfitPeerIds };
  const rare = { ...unheard, ...unfit, ...(neverMerges && { neverMerges }) };
  return { region, leader, pendingPeers, downPeers, ...stats, ...rare };
}

/** Whether a peer is known to be behind, and has not merely yet to answer a new leader. */
export function isLagging(
  { id }: metapb.Peer,
  { pendingPeers = [], unheardPeerIds = [] }: Partial<Pick<RegionCondition, 'pendingPeers' | 'unheardPeerIds'>>,
): boolean {
  return pendingPeers.some((peer) => peer.id === id) && !unheardPeerIds.includes(id);
}

/** Whether a report has an older term than the known one, and so comes from a deposed leader. */
export function isTermStale(term: number, known: RegionCondition | undefined): boolean {
  return known !== undefined && term > 0 && term < known.term;
}
