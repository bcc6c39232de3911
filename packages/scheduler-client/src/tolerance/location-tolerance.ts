// How many whole hosts, or zones, a cluster can lose now. A raft group can lose as many voters as it has to spare, and the lost locations may
// be those with most of its voters. A voter whose location is unknown may be in any of them, so that the figure is never too high.
import { metapb } from '@flotilla/protocol';
import { ClusterLocations, type LocatedProcess, type LocationLevel } from '../location/cluster-locations.ts';
import { labelsOfStore } from '../location/store-labels.ts';
import { type ClusterNode, nameOfNode, type RaftGroup, type ToleranceFacts } from './raft-groups.ts';

/** The losses of whole hosts, or of whole zones, that a cluster survives at this moment. */
export interface LocationTolerance {
  /** Any so many can be lost at once. */
  readonly tolerates: number;
  /** How many of them have stores. */
  readonly count: number;
  /** What limits the figure, as a clause. */
  readonly reason: string;
}

/** What a group has to spare, which is negative without a majority. */
export interface Margin {
  readonly spare: number;
  readonly reason: () => string;
}

/** A raft group with the number of nodes that it can lose. */
export interface JudgedGroup {
  readonly group: RaftGroup;
  readonly margin: Margin;
}

/** Judges one level, given the margin of the `weakest` group. The result is `undefined` if no store has a location of that level. */
export function judgeLocations(
  level: LocationLevel,
  facts: ToleranceFacts,
  groups: readonly JudgedGroup[],
  weakest: Margin,
): LocationTolerance | undefined {
  const stores = new Map<number, LocatedProcess>();
  for (const { store } of facts.stores) {
    if (store.state === metapb.StoreState.Tombstone) continue;
    stores.set(store.id, { address: store.address, labels: labelsOfStore(store, facts.setLabels?.get(store.id)) });
  }
  const locations = new ClusterLocations(level, [...stores.values()]);
  const ofStores = new Map([...stores].map(([id, store]) => [id, locations.of(store)]));
  const count = new Set([...ofStores.values()].filter((location) => location !== undefined)).size;
  if (count === 0) return undefined;
  if (weakest.spare <= 0) return { tolerates: 0, count, reason: weakest.reason() };
  const locate = (node: ClusterNode) => (node.storeId === undefined ? locations.of(node) : ofStores.get(node.storeId));
  const least = groups
    .map((judged) => locationMarginOf(judged, level, locate, facts.maxReplicas))
    .reduce((a, b) => (b.spare < a.spare ? b : a));
  return { tolerates: least.spare, count, reason: least.reason() };
}

/** How many locations a group has to spare. */
function locationMarginOf(
  { group, margin }: JudgedGroup,
  level: LocationLevel,
  locate: (node: ClusterNode) => string | undefined,
  maxReplicas = 0,
): Margin {
  const { regionId, voters } = group;
  // The loss of a voter that does not count costs nothing more, unless the scheduler may remove another voter in its place.
  const isShrinking = regionId !== undefined && maxReplicas > 0 && voters.length > maxReplicas;
  const nodes = voters.filter(({ doubt }) => isShrinking || doubt === undefined).map(({ node }) => node);
  const unlocated: ClusterNode[] = [];
  const sizes = new Map<string, number>();
  for (const node of nodes) {
    const location = locate(node);
    if (location === undefined) unlocated.push(node);
    else sizes.set(location, (sizes.get(location) ?? 0) + 1);
  }
  const largestFirst = [...sizes].sort(([, one], [, other]) => other - one);
  let lostVoters = unlocated.length;
  let spare = 0;
  for (const [, size] of largestFirst) {
    lostVoters += size;
    if (lostVoters > margin.spare) break;
    spare += 1;
  }
  const reason = (): string => {
    const [location, size = 0] = largestFirst[0] ?? [];
    const causes = unlocated.map((node) => `the ${level} of ${nameOfNode(node)} is not known`);
    if (size > 1) causes.unshift(`${size} of them are in ${level} ${location}`);
    return [margin.reason(), ...causes].join(', and ');
  };
  return { spare, reason };
}
