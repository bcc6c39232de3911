import { createHash } from 'node:crypto';
import { DamageError, dataRange, storedFamilies } from '@flotilla/engine';
import type { metapb } from '@flotilla/protocol';
import { checkRegionTiling } from '../checkers/check-region-tiling.ts';
import { checkReplicaHashes, type ReplicaHash } from '../checkers/check-replica-hashes.ts';
import { isPassed, type Verdict } from '../checkers/verdict.ts';
import type { TestCluster, TestNode } from './test-cluster.ts';

/** A scheduler that lists the regions which it knows. */
interface RegionSource {
  regions(): readonly { readonly region: metapb.Region }[];
}

/** The state of every replica that the scheduler knows of, read from its store's engine; one that is missing is at index 0. */
export async function replicaHashes(
  cluster: TestCluster,
  scheduler: RegionSource = cluster.scheduler,
): Promise<ReplicaHash[]> {
  const hashes: ReplicaHash[] = [];
  for (const { region } of scheduler.regions()) {
    for (const { storeId } of region.peers) {
      const node = cluster.nodeOf(storeId);
      const appliedIndex = node === undefined ? 0 : (cluster.statusOf(node, region.id)?.appliedIndex ?? 0);
      const hash =
        node?.store === undefined ? 'no store' : await cluster.run(dataHash(node, region).catch(unreadable(node)));
      hashes.push({ regionId: region.id, storeId, appliedIndex, hash });
    }
  }
  return hashes;
}

/**
 * Waits until the regions that the scheduler knows tile the key space, and every replica of each has applied the same and
 * holds the same; the last verdict when that takes too long. Each region may get there at a moment of its own, because stores that compare
 * their replicas keep adding to the logs.
 */
export async function awaitEqualReplicas(
  cluster: TestCluster,
  limitMs: number,
  scheduler: RegionSource = cluster.scheduler,
): Promise<Verdict> {
  const endMs = cluster.world.nowMs + limitMs;
  const equalOnce = new Set<number>();
  for (;;) {
    const tiling = checkKnownRegions(scheduler);
    const hashes = isPassed(tiling) ? await replicaHashes(cluster, scheduler) : [];
    const judge = (isJudged: (regionId: number) => boolean): Verdict =>
      checkReplicaHashes(
        hashes.filter(({ regionId }) => isJudged(regionId)),
        { isConverged: true },
      );
    for (const id of new Set(hashes.map(({ regionId }) => regionId))) {
      if (isPassed(judge((regionId) => regionId === id))) equalOnce.add(id);
    }
    const verdict = isPassed(tiling) ? judge((regionId) => !equalOnce.has(regionId)) : tiling;
    if (isPassed(verdict) || cluster.world.nowMs >= endMs) return verdict;
    await cluster.sleep(100);
  }
}

/** A region that a split has just made is known only once it has a leader. */
function checkKnownRegions(scheduler: RegionSource): Verdict {
  return checkRegionTiling(
    scheduler
      .regions()
      .map(({ region }) => ({ regionId: region.id, startKey: region.startKey, endKey: region.endKey })),
  );
}

/** A damaged replica equals no other. */
function unreadable({ name }: TestNode): (error: unknown) => string {
  return (error) => {
    if (error instanceof DamageError) return `damaged on ${name}`;
    throw error;
  };
}

async function dataHash(node: TestNode, region: metapb.Region): Promise<string> {
  const hash = createHash('sha256');
  for (const family of storedFamilies) {
    for (const { key, value } of await node.kvEngine.scan(dataRange(family, region.startKey, region.endKey))) {
      hash.update(`${key.length} ${value.length} `).update(key).update(value);
    }
  }
  return hash.digest('hex').slice(0, 16);
}
