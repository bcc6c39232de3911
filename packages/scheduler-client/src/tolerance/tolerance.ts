// How many nodes a cluster can lose now. Every raft group needs a majority of its voters, and any nodes may be the lost ones. So the figure
// is the least number of voters that a group has to spare. In doubt a voter does not count: the figure may be too low for a moment, as
// during an election, but never too high.
import { judgeLocations, type LocationTolerance, type Margin } from './location-tolerance.ts';
import {
  type ClusterNode,
  nameOfNode,
  type RaftGroup,
  raftGroupsOf,
  silence,
  type ToleranceFacts,
  type Voter,
} from './raft-groups.ts';
import { lossesSurvivedBy } from './replica-count.ts';

/** The losses that a cluster survives at this moment. */
export interface Tolerance {
  /** Any so many nodes can be lost at once. */
  readonly tolerates: number;
  /** Whether every region and the scheduler have a majority of voters that count. */
  readonly hasMajorities: boolean;
  /** The nodes that must not be lost; empty unless `tolerates` is 0. */
  readonly mustStay: readonly ClusterNode[];
  /** The nodes that have votes and do not answer. */
  readonly silent: readonly ClusterNode[];
  /** The voters of the region that has the fewest, whether they count or not. */
  readonly leastReplicas: number;
  /** The same for the scheduler. */
  readonly schedulerVoters: number;
  /** What limits the figure, as a clause. */
  readonly reason: string;
  /** The same figure for whole hosts. */
  readonly hosts?: LocationTolerance | undefined;
  /** The same figure for whole zones; missing if no store has the label `zone`. */
  readonly zones?: LocationTolerance | undefined;
}

/** Whether one node has found another silent on the direct way. */
type IsCut = (one: ClusterNode, other: ClusterNode) => boolean;

/** Judges a cluster as it is, or as it would be without the nodes of the stores `stoppedIds`. */
export function judgeTolerance(facts: ToleranceFacts, stoppedIds: readonly number[] = []): Tolerance {
  const { groups, isComplete } = raftGroupsOf(facts);
  const isCut = cutsOf(facts);
  const marginWithout = (group: RaftGroup, lost?: ClusterNode): Margin =>
    marginOf(group, (node) => node === lost || stoppedIds.includes(node.storeId ?? 0), isCut, facts.maxReplicas);
  const gap: Margin = { spare: -1, reason: () => 'no store that answers has a replica of some of the keys' };
  const judged = groups.map((group) => ({ group, margin: marginWithout(group) }));
  const margins = judged.map(({ margin }) => margin);
  const least = [...(isComplete ? [] : [gap]), ...margins].reduce((a, b) => (b.spare < a.spare ? b : a));
  const mustStay = new Set<ClusterNode>();
  const silent = new Map<string, ClusterNode>();
  for (const [position, group] of groups.entries()) {
    const isTight = least.spare < 0 || margins[position]?.spare === 0;
    for (const { doubt, node } of group.voters) {
      if (doubt === silence) silent.set(nameOfNode(node), node);
      else if (!isTight || mustStay.has(node) || stoppedIds.includes(node.storeId ?? 0)) continue;
      else if (least.spare < 0 || marginWithout(group, node).spare < 0) mustStay.add(node);
    }
  }
  const sizes = groups.filter(({ regionId }) => regionId !== undefined).map(({ voters }) => voters.length);
  return {
    tolerates: Math.max(0, least.spare),
    hasMajorities: least.spare >= 0,
    mustStay: [...mustStay].sort(byStore),
    silent: [...silent.values()].sort(byStore),
    leastReplicas: isComplete ? sizes.reduce((a, b) => Math.min(a, b)) : 0,
    schedulerVoters: groups.find(({ regionId }) => regionId === undefined)?.voters.length ?? 0,
    reason: least.reason(),
    hosts: judgeLocations('host', facts, judged, least),
    zones: judgeLocations('zone', facts, judged, least),
  };
}

function marginOf(group: RaftGroup, isLost: (node: ClusterNode) => boolean, isCut: IsCut, maxReplicas = 0): Margin {
  const { regionId } = group;
  const left = group.voters.map(({ doubt, node }) => ({
    node,
    doubt: doubt ?? (isLost(node) ? 'would be stopped' : undefined),
  }));
  const voters = withoutCuts(left, isCut);
  const counted = voters.filter(({ doubt }) => doubt === undefined).length;
  const needed = Math.floor(voters.length / 2) + 1;
  if (regionId !== undefined && maxReplicas > 0 && voters.length > maxReplicas) {
    // The scheduler may remove any of the replicas next.
    const spare = lossesSurvivedBy(maxReplicas) - voters.filter(({ node }) => isLost(node)).length;
    const reason = () => `region ${regionId} is being reduced to maxReplicas, which is ${maxReplicas}`;
    if (spare < counted - needed) return { spare, reason };
  }
  const reason = (): string => {
    const [name, noun] = regionId === undefined ? ['the scheduler', 'member'] : [`region ${regionId}`, 'replica'];
    const need =
      voters.length === 1
        ? `${name} has only one voting ${noun}`
        : `${name} needs ${needed} of its ${voters.length} voting ${noun}s`;
    const doubts = voters.flatMap(({ doubt, node }) => (doubt === undefined ? [] : `${nameOfNode(node)} ${doubt}`));
    return doubts.length === 0 ? need : `${need}, and ${doubts.join(', and ')}`;
  };
  return { spare: counted - needed, reason };
}

/** Counts only voters that all reach each other directly, because the node that relays between two may be the one that is lost. */
function withoutCuts(voters: readonly Voter[], isCut: IsCut): readonly Voter[] {
  const counted = voters.filter(({ doubt }) => doubt === undefined);
  let worst: { readonly voter: Voter; readonly cutFrom: readonly Voter[] } | undefined;
  for (const voter of counted) {
    const cutFrom = counted.filter(({ node }) => isCut(voter.node, node) || isCut(node, voter.node));
    if (cutFrom.length > (worst?.cutFrom.length ?? 0)) worst = { voter, cutFrom };
  }
  if (worst === undefined) return voters;
  const { cutFrom, voter } = worst;
  const doubt = `has no direct link to ${cutFrom.map(({ node }) => nameOfNode(node)).join(' or ')}`;
  return withoutCuts(
    voters.map((each) => (each === voter ? { ...each, doubt } : each)),
    isCut,
  );
}

function cutsOf({ stores }: ToleranceFacts): IsCut {
  const down = new Map(stores.map(({ status, store }) => [store.id, status?.links?.down]));
  return (one, other) =>
    one !== other && down.get(one.storeId ?? 0)?.some(({ address }) => address === other.address) === true;
}

function byStore(one: ClusterNode, other: ClusterNode): number {
  const rank = ({ storeId }: ClusterNode): number => storeId ?? Number.MAX_SAFE_INTEGER;
  return rank(one) - rank(other);
}
