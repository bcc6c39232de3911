import { type flotillapb, metapb } from '@flotilla/protocol';
import { isLagging } from '../operator/region-report.ts';

/** Regions with something unusual about them. */
export interface RegionTally {
  /** Regions of which too few replicas answer: their keys can be neither read nor written. */
  readonly withoutMajority: number;
  /** Regions that have a majority, and a replica on a store that does not answer. */
  readonly weakened: number;
  /** Regions with fewer replicas than configured. */
  readonly short: number;
  /** Of those, the one with the fewest. */
  readonly shortest?: { readonly regionId: number; readonly voters: number } | undefined;
  /** Replicas that are behind their leader. */
  readonly laggingReplicas: number;
}

/** Counts regions by what is unusual about them; `lostStores` are those that do not answer. */
export function tallyRegions(
  regions: readonly Partial<Pick<flotillapb.RegionInfo, 'pendingPeers' | 'region' | 'unheardPeerIds'>>[],
  lostStores: ReadonlySet<number>,
  wantedReplicas: number,
): RegionTally {
  const tally = { withoutMajority: 0, weakened: 0, short: 0, laggingReplicas: 0 };
  let shortest: RegionTally['shortest'];
  for (const info of regions) {
    const { region, pendingPeers = [] } = info;
    const voters = (region?.peers ?? []).filter(({ role }) => role !== metapb.PeerRole.Learner);
    const lost = voters.filter(({ storeId }) => lostStores.has(storeId)).length;
    if (lost > 0 && 2 * lost >= voters.length) tally.withoutMajority += 1;
    else if (lost > 0) tally.weakened += 1;
    if (voters.length < wantedReplicas) tally.short += 1;
    if (voters.length < (shortest?.voters ?? wantedReplicas))
      shortest = { regionId: region?.id ?? 0, voters: voters.length };
    tally.laggingReplicas += pendingPeers.filter(
      (peer) => !lostStores.has(peer.storeId) && isLagging(peer, info),
    ).length;
  }
  return { ...tally, shortest };
}
