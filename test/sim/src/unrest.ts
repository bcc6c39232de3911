import { dataRange, storedFamilies } from '@flotilla/engine';
import type { metapb } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import { type ClusterActivity, findUnrest, storedPeers, type TestCluster, type TestNode } from '@flotilla/test-harness';
import { busyWorkQueuesOf } from './floods/admission.ts';
import { ViolationError } from './violation-error.ts';

/** With ticks of 100 ms, a cluster has to be at rest this long after its last fault. */
export const restWithinMs = 60_000;

/** The scheduler's part of a cluster's activity. */
export type SchedulerActivity = Omit<ClusterActivity, 'stores'>;

/** Names all that is not at rest in a simulated cluster. */
export function unrestOf(cluster: TestCluster, scheduler: SchedulerActivity): string[] {
  const stores = cluster.nodes.flatMap(({ snapshots, store, storeId }) => {
    if (store === undefined) return [];
    const snapshotFiles = [...snapshots.names(), ...snapshots.uncommitted()];
    return [{ storeId, replicas: store.status(), metrics: store.metrics(), snapshotFiles }];
  });
  return [
    ...cluster.nodes.filter(({ store }) => store === undefined).map(({ name }) => `${name} is down`),
    ...findUnrest({ ...scheduler, stores }),
    ...busyWorkQueuesOf(cluster, scheduler.regions),
    ...cluster.nodes.filter(hasUnownedData).map(({ storeId }) => `store ${storeId} keeps data of no replica`),
  ];
}

/**
 * Lets time pass until nothing is left to name.
 *
 * @throws {ViolationError} when something is left at `deadlineMs`.
 */
export async function awaitNoUnrest(
  cluster: TestCluster,
  deadlineMs: number,
  find: () => readonly string[],
): Promise<void> {
  const everyMs = (deadlineMs - cluster.world.nowMs) / 100;
  for (let unrest = find(); unrest.length > 0; unrest = find()) {
    if (cluster.world.nowMs >= deadlineMs) {
      throw new ViolationError(`rest: a minute after the last fault, ${unrest.join('; ')}`);
    }
    // An uneven pause: at the very moment of a tick, mailboxes are never empty.
    await cluster.sleep(everyMs + 0.37);
  }
}

function hasUnownedData(node: TestNode): boolean {
  const regions = storedPeers(node).map(({ region }) => region);
  regions.sort((left, right) => compareKeys(left.startKey, right.startKey));
  const noKey = new Uint8Array(0);
  let previous: metapb.Region | undefined;
  for (const region of regions) {
    if (region.startKey.length > 0 && hasData(node, previous?.endKey ?? noKey, region.startKey)) return true;
    previous = region;
  }
  return previous?.endKey.length !== 0 && hasData(node, previous?.endKey ?? noKey, noKey);
}

function hasData({ kvDisk }: TestNode, startKey: Uint8Array, endKey: Uint8Array): boolean {
  return storedFamilies.some((family) => {
    const { start, end } = dataRange(family, startKey, endKey);
    const [first] = kvDisk.pairs.entries(start);
    return first !== undefined && (end === undefined || compareKeys(first[0], end) < 0);
  });
}
