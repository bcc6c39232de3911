// The doors at which the stores of a simulation admit their users' work.
import { type DoorRules, defaultDoorRules, doorOf } from '@flotilla/server';
import type { TestCluster } from '@flotilla/test-harness';

/** The rules of a door whose limits lie between `least` and twice that. Without `least`, a door keeps its defaults. */
export function doorRulesOf(least: number | undefined): DoorRules | undefined {
  if (least === undefined) return undefined;
  const { passes, reads, writes } = defaultDoorRules;
  const limits = { least, first: least, most: 2 * least, stuckPerRegion: least, mostWaiting: 32 * least };
  return { writes: { ...writes, ...limits }, reads: { ...reads, ...limits }, passes: { ...passes, first: 1, most: 2 } };
}

/** Names each gate that still counts a request, or would keep a new request for one of the regions waiting. */
export function busyDoorsOf(cluster: TestCluster, regions: readonly { readonly id: number }[]): string[] {
  return cluster.nodes.flatMap(({ store, storeId }) =>
    Object.entries((store && doorOf(store))?.gates ?? {}).flatMap(([name, gate]) => {
      const { waiting, waitingBytes, working } = gate.figures();
      const counts = Object.entries({ working, waiting, waitingBytes }).filter(([, count]) => count !== 0);
      return [
        ...counts.map(([what, count]) => `has ${what} = ${count}`),
        ...regions.filter(({ id }) => !gate.hasRoomFor(id)).map(({ id }) => `has no room for region ${id}`),
      ].map((finding) => `the gate for ${name} of store ${storeId} ${finding}`);
    }),
  );
}

/** What the doors of the running stores have done so far. */
export function doorCountsOf(cluster: TestCluster): { waited: number; refused: number; dropped: number } {
  const counts = { waited: 0, refused: 0, dropped: 0 };
  for (const { store } of cluster.nodes) {
    for (const { refused, waited } of Object.values((store && doorOf(store))?.figures().gates ?? {})) {
      counts.waited += waited;
      counts.refused += refused.backlog + refused.deadline + refused.memory;
      counts.dropped += refused.gone;
    }
  }
  return counts;
}
