import { dataKey } from '@flotilla/engine';
import type { metapb } from '@flotilla/protocol';
import { isKeyInRegion } from '@flotilla/region';
import type { Random } from '@flotilla/runtime';
import { storedPeers, type TestCluster, type TestNode } from '@flotilla/test-harness';

/** Keys all over the key space that are written once and that no client reads, so that the right value of each is always known. */
export const canaryKeys: readonly Buffer[] = [...'02468ace'].map((digit) => Buffer.from(`${digit}~canary`));

const rightValue = Buffer.from('sings');

/** Writes the canaries through the cluster. */
export async function writeCanaries(cluster: TestCluster, limitMs: number): Promise<void> {
  const client = cluster.createClient('canaries', {
    retryUnknownWrites: true,
    requestTimeoutMs: limitMs,
    maxAttempts: 1_000,
  });
  await cluster.run(Promise.all(canaryKeys.map((key) => client.raw.put(key, rightValue))), limitMs + 1);
  await client.close();
}

/** Changes or removes a canary on one node's disk, and leaves no trace that the engine could find. */
export function rotCanary({ kvDisk }: TestNode, key: Uint8Array, random: Random): void {
  kvDisk.rot(dataKey('default', key), random.fraction() < 0.3 ? undefined : Buffer.from('rotten'));
}

/** The region in which a node holds a key completely, by its disk. */
export function regionHolding(node: TestNode, key: Uint8Array): metapb.Region | undefined {
  return storedPeers(node).find(({ isApplying, region }) => !isApplying && isKeyInRegion(key, region))?.region;
}

/** The canaries that a replica on the node should have and that are missing or wrong there. */
export function wrongCanaries(node: TestNode): Buffer[] {
  const isRight = (key: Uint8Array): boolean =>
    rightValue.equals(node.kvDisk.pairs.get(dataKey('default', key)) ?? Buffer.alloc(0));
  return canaryKeys.filter((key) => !isRight(key) && regionHolding(node, key) !== undefined);
}

/** What is still damaged or wrong on any disk, for people. */
export function unhealed(cluster: TestCluster): string[] {
  return cluster.nodes.flatMap((node) => [
    ...node.kvDisk.damage.all.map(({ reason }) => `${node.name} has a damaged range: ${reason}`),
    ...wrongCanaries(node).map((key) => `${node.name} has a wrong ${key}`),
  ]);
}
