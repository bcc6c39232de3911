import { metapb } from '@flotilla/protocol';
import { describeOperator, type OperatorRecord } from '@flotilla/scheduler-client';
import { storedPeers, type TestCluster } from '@flotilla/test-harness';
import { unrestOf } from '../unrest.ts';
import { ViolationError } from '../violation-error.ts';
import { replicas, snapshotGc } from './balancing-plan.ts';
import { describeRegion } from './placement-watch.ts';
import type { SchedulerProcess } from './scheduler-process.ts';

/** The scheduler has to finish its work within this time after the last fault. */
const settlingMs = 3_600_000;
/** The time for which an idle cluster has to be without any operator. */
const restMs = 3_600_000;
const lookEveryMs = 60_000;
/** The files of the last move's snapshot may outlast that work: one collection finds them, and a later one finds them old enough. */
const filesStayMs = snapshotGc.sentSnapshotMaxAgeMs + 2 * snapshotGc.snapshotGcIntervalMs;

/**
 * Lets time pass until the cluster has been whole and without an operator for an hour.
 *
 * @throws {ViolationError} when that hour does not begin in time.
 */
export async function awaitRest(cluster: TestCluster, scheduler: SchedulerProcess): Promise<void> {
  const { world, clock } = cluster;
  const deadlineMs = world.nowMs + settlingMs;
  let restingSinceMs = world.nowMs;
  let lastEndedId: number | undefined;
  while (world.nowMs - restingSinceMs < restMs) {
    await clock.timers.sleep(lookEveryMs);
    const [latest] = scheduler.core.listOperators();
    const isBusy = latest !== undefined && latest.operator.id !== lastEndedId;
    if (latest?.endedAtMs !== undefined) lastEndedId = latest.operator.id;
    const work = isBusy ? describeWork(latest) : findFlaw(cluster, scheduler);
    const unrest = work === undefined ? unrestUnder(cluster, scheduler) : [work];
    if (unrest.length === 0) continue;
    restingSinceMs = world.nowMs;
    const late = unrest.find((one) => world.nowMs > deadlineMs + (one.includes('snapshot files') ? filesStayMs : 0));
    if (late !== undefined) throw new ViolationError(`rest: the cluster does not come to rest: ${late}`);
  }
}

/** Names work that the scheduler has left undone: a store that is still leaving, or a region that is not whole. */
export function findFlaw(cluster: TestCluster, scheduler: SchedulerProcess, voters = replicas): string | undefined {
  const { core } = scheduler;
  const isSound = ({ role, storeId }: metapb.Peer): boolean =>
    role === metapb.PeerRole.Voter &&
    cluster.nodeOf(storeId) !== undefined &&
    core.getStore(storeId)?.store.state === metapb.StoreState.Up;
  for (const { region, leader, pendingPeers, downPeers } of scheduler.regions()) {
    if (region.peers.length !== voters || !region.peers.every(isSound)) return describeRegion(region);
    if (leader === undefined) return `no leader reports: ${describeRegion(region)}`;
    if (pendingPeers.length + downPeers.length > 0) return `a replica lags or is down: ${describeRegion(region)}`;
  }
  const leaving = core.getAllStores().find(({ store }) => store.state === metapb.StoreState.Offline);
  return leaving === undefined ? undefined : `store ${leaving.store.id} is still leaving`;
}

/** Names all that is not at rest in a cluster under the real scheduler. */
export function unrestUnder(cluster: TestCluster, scheduler: SchedulerProcess): string[] {
  const regions = scheduler.regions().map(({ region }) => region);
  return unrestOf(cluster, { regions, operators: scheduler.core.placement.operators.unended().map(describeWork) });
}

/** @throws {ViolationError} when a store keeps a replica of a region that has left the store or was merged away. */
export function checkLeftovers(cluster: TestCluster, { core }: SchedulerProcess): void {
  for (const { node, region } of cluster.nodes.flatMap(storedPeers)) {
    if (core.getRegionById(region.id)?.region.peers.some(({ storeId }) => storeId === node.storeId)) continue;
    throw new ViolationError(`leftover: store ${node.storeId} keeps a stale replica: ${describeRegion(region)}`);
  }
}

function describeWork({ operator }: OperatorRecord): string {
  return `region ${operator.regionId} has a ${operator.kind} operator: ${describeOperator(operator)}`;
}
