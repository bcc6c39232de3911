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

const { Matched, Mismatched } = flotillapb.RegionHashState;

/**
 * Lets one value of one replica rot in the data database, which no checksum shows, and has the replicas of its region compare
 * their hashes: that replica, and no other, has to be found. Then it is made anew. Answers what was wrong with that.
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
    const leader = cluster.leader(region.id);
    return cluster.nodes.filter((node) => isMember(node, region) && node !== leader).map((node) => ({ node, region }));
  });
  const replica = replicas[random.integer(0, Math.max(1, replicas.length))];
  if (replica === undefined) return undefined;
  const { node, region } = replica;
  const key = rotValue(node, region, random);
  if (key === undefined) return undefined;
  trace.note(`${node.name}: a value of region ${region.id} rots`);
  const hashes = await checkConsistency(cluster, region.id);
  const leader = cluster.leader(region.id);
  const compared = leader === undefined ? undefined : cluster.statusOf(leader, region.id)?.region;
  // A split may have moved the value elsewhere meanwhile, and leadership may have moved to it: then the others differ.
  const isAsBefore = leader !== node && compared?.regionEpoch?.version === region.regionEpoch?.version;
  const odd = isAsBefore
    ? [...hashes].find(([one, { state }]) => state !== (one === node ? Mismatched : Matched))
    : undefined;
  if (odd !== undefined) {
    const [{ name }, { state }] = odd;
    return `${name} is ${state} in the comparison of region ${region.id}, of which ${node.name} has a rotten value`;
  }
  return makeAnew(cluster, node, key, limitMs);
}

/** Replaces the replica that holds the rotten value; a split may have moved it to another region meanwhile. */
async function makeAnew(
  cluster: TestCluster,
  node: TestNode,
  key: Uint8Array,
  limitMs: number,
): Promise<string | undefined> {
  const { orders, scheduler } = cluster;
  for (let attempt = 0; attempt < 3; attempt += 1) {
    const region = scheduler.mustRegion(key);
    scheduler.removePeer(region.id, orders.peerOn(region.id, node));
    await orders.settled(region.id, limitMs);
    await node.kvEngine.integrity?.repaired([{ start: new Uint8Array(0) }]);
    scheduler.addPeer(region.id, { id: scheduler.allocId(), storeId: node.storeId, role: 0 });
    await orders.settled(region.id, limitMs);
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
