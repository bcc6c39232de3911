import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { findUnrest, type ProcessCluster, waitUntil } from '@flotilla/test-harness';
import type { Reshaping } from '../reshaping.ts';

/** Waits until every member is ready and everything is at rest; names what is not after `limitMs`. */
export async function awaitRest(
  cluster: ProcessCluster,
  reshaping: Reshaping,
  limitMs: number,
  signal: AbortSignal,
): Promise<string[]> {
  let unrest: string[] = [];
  const isAtRest = async (): Promise<boolean> => {
    unrest = await unrestOf(cluster, reshaping).catch((error: Error) => [
      `the cluster cannot be asked: ${error.message}`,
    ]);
    return unrest.length === 0 || signal.aborted;
  };
  await waitUntil('the cluster to come to rest', isAtRest, limitMs).catch(() => {});
  return signal.aborted ? [] : unrest;
}

async function unrestOf(cluster: ProcessCluster, reshaping: Reshaping): Promise<string[]> {
  const reports = await cluster.statuses();
  const unrest: string[] = [];
  for (const member of cluster.members) {
    const hasReported = member === 'scheduler' || reports.some(({ node }) => node === member);
    if (!hasReported || !(await cluster.isReady(member))) unrest.push(`${cluster.planOf(member).name} is not ready`);
  }
  const stores = await Promise.all(
    reports.map(async ({ node, status: { metrics, regions, store } }) => {
      if (metrics === undefined) throw new Error(`store ${store.id} reports no metrics`);
      const snapshotFiles = await readdir(join(cluster.planOf(node).dataDir, 'snapshots'));
      return { storeId: store.id, replicas: regions, metrics, snapshotFiles };
    }),
  );
  return [...unrest, ...findUnrest({ ...(await reshaping.activity()), stores })];
}
