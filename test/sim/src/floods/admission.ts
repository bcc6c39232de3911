// The admission controllers by which the stores of a simulation admit their users' work.
import { type AdmissionRules, admissionControllerOf, defaultAdmissionRules } from '@flotilla/server';
import type { TestCluster } from '@flotilla/test-harness';

/**
 * The rules of an admission controller whose limits lie between `least` and twice that. Without `least`, an admission controller keeps its
 * defaults.
 */
export function admissionRulesOf(least: number | undefined): AdmissionRules | undefined {
  if (least === undefined) return undefined;
  const { passes, reads, writes } = defaultAdmissionRules;
  const limits = { least, first: least, most: 2 * least, stuckPerRegion: least, mostWaiting: 32 * least };
  return { writes: { ...writes, ...limits }, reads: { ...reads, ...limits }, passes: { ...passes, first: 1, most: 2 } };
}

/** Names each work queue that still counts a request, or would keep a new request for one of the regions waiting. */
export function busyWorkQueuesOf(cluster: TestCluster, regions: readonly { readonly id: number }[]): string[] {
  return cluster.nodes.flatMap(({ store, storeId }) =>
    Object.entries((store && admissionControllerOf(store))?.workQueues ?? {}).flatMap(([name, workQueue]) => {
      const { waiting, waitingBytes, working } = workQueue.stats();
      const counts = Object.entries({ working, waiting, waitingBytes }).filter(([, count]) => count !== 0);
      return [
        ...counts.map(([what, count]) => `has ${what} = ${count}`),
        ...regions.filter(({ id }) => !workQueue.hasRoomFor(id)).map(({ id }) => `has no room for region ${id}`),
      ].map((finding) => `the work queue for ${name} of store ${storeId} ${finding}`);
    }),
  );
}

/** What the admission controllers of the running stores have done so far. */
export function admissionCountsOf(cluster: TestCluster): { waited: number; refused: number; dropped: number } {
  const counts = { waited: 0, refused: 0, dropped: 0 };
  for (const { store } of cluster.nodes) {
    for (const { refused, waited } of Object.values(
      (store && admissionControllerOf(store))?.stats().workQueues ?? {},
    )) {
      counts.waited += waited;
      counts.refused += refused.backlog + refused.deadline + refused.memory;
      counts.dropped += refused.gone;
    }
  }
  return counts;
}
