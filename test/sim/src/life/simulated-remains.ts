// The steps of `flotilla recover` and `flotilla backup --data-dir` over simulated disks.
import { createCoordinationMachine } from '@flotilla/coordination';
import { beginSuccessor, leapRevisions } from '@flotilla/ctl';
import { type Engine, LogEngine, MemoryDisk, MemoryEngine } from '@flotilla/engine';
import { type GatheredRange, gatherData, planGathering, readStoredReplicas, replayLogs } from '@flotilla/raftstore';
import type { SimulatedRuntime } from '@flotilla/runtime';
import {
  inspectSchedulerData,
  joinAncestries,
  noAncestry,
  type SchedulerDataSummary,
  timestampAfterLoss,
} from '@flotilla/scheduler';
import type { SimulatedNode } from './simulated-node.ts';

/** The data of stopped nodes, brought together. */
export interface SimulatedRemains {
  readonly clusterId: number;
  readonly kvEngine: Engine;
  readonly ranges: readonly GatheredRange[];
  readonly scheduler: SchedulerDataSummary | undefined;
  /** The latest timestamp that the nodes know of, and when that was. */
  readonly last: { readonly timestampMs: number; readonly atMs: number };
}

/** Reads the disks of stopped nodes, which stay as they are. */
export async function gatherRemains(
  nodes: readonly SimulatedNode[],
  runtime: SimulatedRuntime,
): Promise<SimulatedRemains> {
  const survivors = [];
  const schedulers: SchedulerDataSummary[] = [];
  for (const node of nodes) {
    const { memberDisk, store } = node;
    node.lendDisks(runtime);
    const kvEngine = copyOf(store.kvDisk);
    const raftEngine = new LogEngine(store.raftDisk);
    const replicas = await readStoredReplicas(kvEngine);
    const replayed = await replayLogs({
      ...{ kvEngine, raftEngine, replicas, runtime },
      machines: [createCoordinationMachine()],
      upTo: 'end',
      areStatesDoubtful: false,
    });
    survivors.push({ storeId: node.storeId, kvEngine, raftEngine, replicas, replayed });
    const member = copyOf(memberDisk);
    schedulers.push(await inspectSchedulerData(member, runtime));
  }
  const ranges = planGathering(survivors);
  await gatherData(survivors, ranges);
  await Promise.all(survivors.map(({ raftEngine }) => raftEngine.close()));
  const [scheduler] = schedulers
    .filter(({ clusterId }) => clusterId !== undefined)
    .sort((left, right) => (right.timestampMarkMs ?? 0) - (left.timestampMarkMs ?? 0));
  const { clusterId } = nodes[0]!;
  const atMs = runtime.clock.wallMs();
  const timestampMs = Math.max(scheduler?.timestampMarkMs ?? 0, ...nodes.map((node) => atMs + node.timestampLeadMs));
  return { clusterId, kvEngine: survivors[0]!.kvEngine, ranges, scheduler, last: { timestampMs, atMs } };
}

/** Makes an empty node the only one of a new cluster with the data. */
export async function succeed(
  node: SimulatedNode,
  { clusterId, kvEngine: data, last, scheduler }: SimulatedRemains,
  isGivenUp: boolean,
  runtime: SimulatedRuntime,
): Promise<void> {
  node.lendDisks(runtime);
  const kvEngine = new MemoryEngine(node.store.kvDisk);
  const raftEngine = new LogEngine(node.store.raftDisk);
  const schedulerEngine = new MemoryEngine(node.memberDisk);
  await copy(data, kvEngine);
  const timestampMs = timestampAfterLoss(last, runtime.clock.wallMs());
  await leapRevisions(kvEngine, timestampMs, true);
  const own = { formerClusterIds: [clusterId], givenUpClusterIds: isGivenUp ? [clusterId] : [] };
  const ident = await beginSuccessor({
    ...{ kvEngine, raftEngine, runtime, schedulerEngine, timestampMs },
    gcSafePointMs: 0,
    ancestry: joinAncestries(scheduler?.ancestry ?? noAncestry, own),
    settings: scheduler?.settings,
    schedulers: scheduler?.schedulers,
  });
  await Promise.all([kvEngine.close(), raftEngine.close(), schedulerEngine.close()]);
  node.clusterId = ident.clusterId;
}

function copyOf(disk: MemoryDisk): Engine {
  const other = new MemoryDisk();
  other.restore(disk.durableImage());
  return new MemoryEngine(other);
}

async function copy(from: Engine, to: Engine): Promise<void> {
  const batch = to.batch();
  for (const { key, value } of await from.scan({ start: Uint8Array.of(0) })) batch.put(key, value);
  await to.write(batch, { sync: true });
}
