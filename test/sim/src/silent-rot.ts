import { flotillapb, metapb } from '@flotilla/protocol';
import { epochOf, isSameEpoch } from '@flotilla/region';
import type { Random } from '@flotilla/runtime';
import {
  awaitEqualReplicas,
  checkConsistency,
  isPassed,
  rotValue,
  type TestCluster,
  type TestNode,
} from '@flotilla/test-harness';
import type { EventTrace } from './event-trace.ts';

const { Matched } = flotillapb.RegionHashState;

/**
 * Lets one value of one replica rot in the data database, which no checksum shows, and has the replicas of its region compare
 * their hashes: that replica, and no other, has to be found. Then it has to be rebuilt. Answers what was wrong with that.
 */
export async function letValueRot(
  cluster: TestCluster,
  trace: EventTrace,
  random: Random,
  limitMs: number,
): Promise<string | undefined> {
  // It may not have heard of the last change of members, or of a split.
  await cluster.poll('the scheduler knows the regions', () => knowsRegions(cluster), limitMs);
  await cluster.poll('every member has its data', () => hasDataEverywhere(cluster), limitMs);
  const replicas = cluster.scheduler.regions().flatMap(({ region }) => {
    // Fewer voters have no majority without the rotten one.
    if (region.peers.filter(({ role }) => role === metapb.PeerRole.Voter).length < 3) return [];
    return cluster.nodes.filter((node) => isMember(node, region)).map((node) => ({ node, region }));
  });
  const replica = replicas[random.integer(0, Math.max(1, replicas.length))];
  if (replica === undefined) return undefined;
  const { node, region } = replica;
  const key = rotValue(node, region, random);
  if (key === undefined) return undefined;
  trace.note(`${node.name}: a value of region ${region.id} rots`);
  // A split or a merge may take the value to another region before it is hashed.
  for (let attempt = 0; attempt < 3; attempt += 1) {
    const { id } = cluster.scheduler.mustRegion(key);
    const hashes = await checkConsistency(cluster, id);
    const accused = [...hashes].find(([one, { state }]) => one !== node && state !== Matched)?.[0];
    if (accused !== undefined)
      return `${accused.name} differs in region ${id}, of which ${node.name} has a rotten value`;
    if (isPassed(await awaitEqualReplicas(cluster, limitMs))) return undefined;
  }
  return `the rotten value of ${node.name} is still there`;
}

/** Whether the scheduler knows each region as its leader does. */
function knowsRegions(cluster: TestCluster): boolean {
  return cluster.scheduler.regions().every(({ region }) => {
    const leader = cluster.leader(region.id);
    const led = leader === undefined ? undefined : cluster.statusOf(leader, region.id)?.region;
    return led !== undefined && isSameEpoch(epochOf(led), epochOf(region));
  });
}

/** A voter without data has no hash. The others might then lack the majority without which no leader sends it a snapshot. */
function hasDataEverywhere(cluster: TestCluster): boolean {
  return cluster.scheduler.regions().every(({ region: { id, peers } }) => {
    const nodes = peers.map(({ storeId }) => cluster.nodeOf(storeId));
    const haveData = nodes.every((node) => node !== undefined && (cluster.statusOf(node, id)?.appliedIndex ?? 0) > 0);
    return haveData && cluster.scheduler.isSettled(id);
  });
}

function isMember({ storeId }: TestNode, { peers }: metapb.Region): boolean {
  return peers.some((peer) => peer.storeId === storeId);
}
