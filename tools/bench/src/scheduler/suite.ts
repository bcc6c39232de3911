import { UsageError } from '../cluster/options.ts';
import { type ClusterSize, keyOf, LargeCluster } from './large-cluster.ts';

/** The scheduler's memory and CPU cost for a large cluster. */
export interface SchedulerFigures {
  /** Heap and buffers, in MiB, with every region known and the garbage collected. */
  readonly memoryMiB: number;
  /** CPU time of one heartbeat, decoded and answered, in microseconds. */
  readonly heartbeatUs: number;
  /** Part of a core that all regions' heartbeats take at one a minute each. */
  readonly heartbeatCores: number;
  /** CPU time in which the checkers look at every region once, in seconds. */
  readonly patrolSec: number;
  /** Finding a region by a key, in microseconds. */
  readonly lookupUs: number;
}

const lookups = 1_000_000;
const usage = 'usage: npm run bench -- scheduler [REGIONS]';

/** Measures the real scheduler with its database: 1,000,000 regions on 100 stores unless said. */
export async function runSchedulerSuite(print: (line: string) => void, args: readonly string[]): Promise<void> {
  const regions = Number(args[0] ?? 1_000_000);
  if (!Number.isSafeInteger(regions) || regions < 100) throw new UsageError(usage);
  const size = { stores: 100, regions };
  print(`${regions.toLocaleString('en')} regions on ${size.stores} stores`);
  const figures = await measureScheduler(size);
  print(`memory                     ${figures.memoryMiB.toFixed(0)} MiB`);
  print(`one heartbeat              ${figures.heartbeatUs.toFixed(1)} µs`);
  print(`all of them once a minute  ${figures.heartbeatCores.toFixed(2)} cores`);
  print(`a full patrol              ${figures.patrolSec.toFixed(1)} s`);
  print(`finding a region by key    ${figures.lookupUs.toFixed(2)} µs`);
}

/** The figures for a cluster of some size. */
export async function measureScheduler(size: ClusterSize): Promise<SchedulerFigures> {
  const before = memoryMiB();
  const cluster = await LargeCluster.open(size);
  for (let index = 0; index < size.regions; index += 1) {
    cluster.report(cluster.heartbeat(index));
    // Lets the registry write, as it would between the batches of a stream.
    if (index % 10_000 === 0) await pause();
  }
  await pause();
  const heartbeatUs = await measureHeartbeats(cluster, size.regions);
  const memory = memoryMiB() - before;
  const patrolSec = measurePatrol(cluster, size.regions);
  const lookupUs = measureLookups(cluster, size.regions);
  await cluster.close();
  const heartbeatCores = (heartbeatUs * size.regions) / 60e6;
  return { memoryMiB: memory, heartbeatUs, heartbeatCores, patrolSec, lookupUs };
}

/** Every region reports once more; encoding, which is the stores' work, does not count. */
async function measureHeartbeats(cluster: LargeCluster, regions: number): Promise<number> {
  let spentUs = 0;
  const batch = 10_000;
  for (let first = 0; first < regions; first += batch) {
    const reports = Array.from({ length: Math.min(batch, regions - first) }, (_, step) =>
      cluster.heartbeat(first + step),
    );
    spentUs += cpuOf(() => {
      for (const report of reports) cluster.report(report);
    });
    await pause();
  }
  return spentUs / regions;
}

function measurePatrol({ core }: LargeCluster, regions: number): number {
  const { coordinator } = core.placement;
  const batches = Math.ceil(regions / core.control.settings.patrolBatch);
  return cpuOf(() => void coordinator.patrol(batches)) / 1e6;
}

function measureLookups({ core }: LargeCluster, regions: number): number {
  const keys = Array.from({ length: 10_000 }, (_, index) => keyOf((index * 7919) % regions));
  let found = 0;
  const spentUs = cpuOf(() => {
    for (let lookup = 0; lookup < lookups; lookup += 1) {
      if (core.getRegion(keys[lookup % keys.length] as Uint8Array) !== undefined) found += 1;
    }
  });
  if (found !== lookups) throw new Error(`${lookups - found} keys were in no region`);
  return spentUs / lookups;
}

function cpuOf(work: () => void): number {
  const start = process.cpuUsage();
  work();
  const { user, system } = process.cpuUsage(start);
  return user + system;
}

function memoryMiB(): number {
  globalThis.gc?.();
  const { heapUsed, external } = process.memoryUsage();
  return (heapUsed + external) / 2 ** 20;
}

function pause(): Promise<void> {
  return new Promise((resolve) => {
    setImmediate(resolve);
  });
}
