import { metapb } from '@flotilla/protocol';
import { compareKeys, epochOf, isEpochStale } from '@flotilla/region';
import { storedPeers, type TestCluster } from '@flotilla/test-harness';
import type { EventTrace } from '../event-trace.ts';
import { replicas } from './balancing-plan.ts';

const { Voter, IncomingVoter, DemotingVoter } = metapb.PeerRole;

/** Judges the members of each region at every new epoch that a leader reports, against the replicas on the stores' disks. */
export class PlacementWatch {
  /** The first violation that the watch has seen. */
  violation: string | undefined;
  readonly #cluster: TestCluster;
  readonly #trace: EventTrace;
  readonly #latest = new Map<number, metapb.Region>();

  constructor(cluster: TestCluster, trace: EventTrace) {
    this.#cluster = cluster;
    this.#trace = trace;
  }

  /** The number of regions that have ever reported. */
  get regionsSeen(): number {
    return this.#latest.size;
  }

  note(region: metapb.Region): void {
    const known = this.#latest.get(region.id);
    if (known !== undefined && !isEpochStale(epochOf(known), epochOf(region))) return;
    this.#latest.set(region.id, region);
    this.#trace.note(describeRegion(region));
    this.violation ??= judgePlacement(region, (storeId) => this.#holds(storeId, region));
  }

  /** A store that lags behind a split or a merge holds the keys under the id of another region. */
  #holds(storeId: number, region: metapb.Region): boolean {
    const node = this.#cluster.nodeOf(storeId);
    if (node === undefined) return false;
    return storedPeers(node).some(({ region: held }) => startsBeforeEnd(held, region) && startsBeforeEnd(region, held));
  }
}

/** Names the invariant that a region's members violate, if any. During a joint change both sets of voters are judged. */
export function judgePlacement(region: metapb.Region, holdsReplica: (storeId: number) => boolean): string | undefined {
  const { peers } = region;
  if (new Set(peers.map(({ storeId }) => storeId)).size < peers.length) {
    return `two-peers: two peers share a store: ${describeRegion(region)}`;
  }
  const holders = peers.filter(({ storeId }) => holdsReplica(storeId));
  for (const side of [IncomingVoter, DemotingVoter]) {
    const votes = ({ role }: metapb.Peer): boolean => role === Voter || role === side;
    const voters = peers.filter(votes).length;
    if (voters < replicas) return `voters: only ${voters} voters are left: ${describeRegion(region)}`;
    if (2 * holders.filter(votes).length <= voters) {
      return `quorum: only stores ${holders.map(({ storeId }) => storeId)} hold a replica: ${describeRegion(region)}`;
    }
  }
  return undefined;
}

/** A region's epoch and members in one line. */
export function describeRegion(region: metapb.Region): string {
  const { confVer, version } = epochOf(region);
  const peers = region.peers.map(
    ({ id, storeId, role }) => `${id}@${storeId}${role === Voter ? '' : ` (role ${role})`}`,
  );
  return `region ${region.id} at version ${version}, conf_ver ${confVer} has peers ${peers.join(', ')}`;
}

function startsBeforeEnd({ startKey }: metapb.Region, { endKey }: metapb.Region): boolean {
  return endKey.length === 0 || compareKeys(startKey, endKey) < 0;
}
