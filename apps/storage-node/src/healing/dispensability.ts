import { type flotillapb, metapb } from '@flotilla/protocol';
import { epochOf, findPeer, isEpochStale } from '@flotilla/region';

const { Voter, IncomingVoter, DemotingVoter } = metapb.PeerRole;

/** Whether a cluster can do without some stores. `reason` is a clause. */
export type Verdict = { readonly type: 'yes' } | { readonly type: 'notYet' | 'never'; readonly reason: string };

/** What the stores that are up say of themselves, by store id. */
export type StoreAnswers = ReadonlyMap<number, flotillapb.StoreStatusResponse>;

/** A replica as its own store reports it. */
interface Replica {
  readonly region: metapb.Region;
  readonly isWhole: boolean;
}

/**
 * Judges whether every region with a replica on a lost store has a majority of voters on stores that answer and whose replicas are whole.
 * `regions` is the scheduler's list. The scheduler's word that a store is up would not do, as it may be twenty seconds old.
 */
export function judgeDispensability(
  lostStoreIds: readonly number[],
  regions: readonly metapb.Region[],
  answers: StoreAnswers,
): Verdict {
  if (regions.length === 0) return { type: 'notYet', reason: 'the scheduler knows no region' };
  const replicas = replicasByPeerId(answers);
  let verdict: Verdict = { type: 'yes' };
  for (const region of regions) {
    const others = region.peers.filter(({ storeId }) => !lostStoreIds.includes(storeId));
    if (others.length === region.peers.length) continue;
    const found = judgeRegion(region, others, replicas);
    if (found.type === 'never') return found;
    if (verdict.type === 'yes') verdict = found;
  }
  return verdict;
}

function judgeRegion(region: metapb.Region, others: readonly metapb.Peer[], replicas: Map<number, Replica>): Verdict {
  const reported = others.flatMap(({ id }) => replicas.get(id) ?? []);
  if (reported.some((replica) => isEpochStale(epochOf(region), epochOf(replica.region)))) {
    return { type: 'notYet', reason: `the scheduler has not heard of the latest change of region ${region.id}` };
  }
  const ready = others.filter(({ id }) => replicas.get(id)?.isWhole === true);
  if (isMajority(ready, region)) return { type: 'yes' };
  // A learner whose store is silent may have become a voter without the scheduler's knowledge.
  const isSettled = others.every(({ id, role }) => role === Voter || replicas.has(id));
  if (isSettled && !isMajority(others, region)) {
    const lack = others.length === 0 ? 'no replica on another store' : 'no majority of voters on other stores';
    return { type: 'never', reason: `region ${region.id} has ${lack}` };
  }
  const missing = others.filter((peer) => !ready.includes(peer)).map(({ storeId }) => `store ${storeId}`);
  const reason = `region ${region.id} has no majority without this store: no whole replica answers on ${missing.join(', ')}`;
  return { type: 'notYet', reason };
}

/** During a joint change a region needs a majority of its old voters and of its new ones. */
function isMajority(peers: readonly metapb.Peer[], region: metapb.Region): boolean {
  return [IncomingVoter, DemotingVoter].every((side) => {
    const votes = ({ role }: metapb.Peer): boolean => role === Voter || role === side;
    return 2 * peers.filter(votes).length > region.peers.filter(votes).length;
  });
}

function replicasByPeerId(answers: StoreAnswers): Map<number, Replica> {
  const replicas = new Map<number, Replica>();
  for (const { damage, regions } of answers.values()) {
    const damaged = new Set(damage?.damagedRegionIds);
    for (const { isInconsistent, peer, region } of regions) {
      if (region === undefined || peer === undefined || findPeer(region, peer.id) === undefined) continue;
      replicas.set(peer.id, { region, isWhole: !isInconsistent && !damaged.has(region.id) });
    }
  }
  return replicas;
}
