import type { TestCluster } from '@flotilla/test-harness';

/** Partitions the network, so that one store reaches no other. */
export function cutOff(cluster: TestCluster, { storeId }: { readonly storeId: number }): void {
  cluster.network.partition([cluster.nodes.map((node) => node.storeId).filter((id) => id !== storeId)]);
}
