import type { LoadPlan, LoadResult } from './message.ts';
import type { ClusterBenchOptions, OperationName, SystemName } from './options.ts';
import { type ClusterBenchParts, type Failover, type System, startSystems } from './system.ts';

/** One measurement: one system under one kind of load, once. */
export interface Measurement {
  readonly system: SystemName;
  readonly operation: OperationName;
  readonly clients: number;
  readonly round: number;
  readonly result: LoadResult;
  /** CPU seconds of each process that took part, by name, between the end of the warm-up and the end of the load. */
  readonly cpuSeconds: Readonly<Record<string, number>>;
}

/** How long a cluster answered no put after its leader was killed. */
export interface FailoverMeasurement {
  readonly system: SystemName;
  readonly round: number;
  readonly pauseMs: number;
}

/** Everything that was measured. */
export interface ClusterBenchResult {
  readonly measurements: readonly Measurement[];
  readonly failovers: readonly FailoverMeasurement[];
  /** The most memory that each process ever held, in bytes. */
  readonly peakBytes: Readonly<Record<string, number>>;
}

/** Starts the systems, fills them, and measures them in turn: each round of a setting measures every system once. */
export async function measureClusters(
  options: ClusterBenchOptions,
  parts: ClusterBenchParts,
): Promise<ClusterBenchResult> {
  const systems = await startSystems(options, parts, planOf(options, 'put', 1, 0));
  const measurements: Measurement[] = [];
  for (const operations of inSharedRounds(options.operations)) {
    const loads = systems.flatMap((system) => operations.map((operation) => ({ system, operation })));
    for (const clients of options.clients) {
      for (let round = 1; round <= options.rounds; round += 1) {
        for (const { operation, system } of loads) {
          const plan = planOf(options, operation, clients, round);
          const measurement = { system: system.name, round, ...(await measure(system, plan)) };
          measurements.push(measurement);
          const { operations: count, seconds } = measurement.result;
          const rate = Math.round(count / seconds).toLocaleString('en');
          parts.note(`${operation}, ${clients} clients, round ${round}/${options.rounds}: ${system.name} ${rate}/s`);
        }
      }
    }
  }
  const failovers = options.hasFailover ? await measureFailovers(options, systems, parts) : [];
  const children = parts.workshop.children;
  const peakBytes = Object.fromEntries(children.map((child) => [child.name, child.usage?.peakBytes ?? 0]));
  return { measurements, failovers, peakBytes };
}

/** Groups operations by the rounds that measure them: `write1` is compared with `put`, and every other operation has its own. */
function inSharedRounds(operations: readonly OperationName[]): OperationName[][] {
  const compared: OperationName[] = operations.filter((name) => name === 'put' || name === 'write1');
  return [compared, ...operations.filter((name) => !compared.includes(name)).map((name) => [name])];
}

/** Loads one system once. */
export async function measure(system: System, plan: LoadPlan): Promise<Omit<Measurement, 'system' | 'round'>> {
  const { driver, servers } = system;
  const processes = servers.includes(driver) ? servers : [...servers, driver];
  const read = () => processes.map((child) => child.usage?.cpuSeconds ?? 0);
  const target = await system.prepare();
  driver.send({ type: 'load', ...(target && { target }), plan });
  await driver.reply('measuring');
  const before = read();
  const { result } = await driver.reply('loaded');
  for (const child of processes) child.check();
  const used = read().map((seconds, index) => seconds - (before[index] ?? 0));
  const cpuSeconds = Object.fromEntries(processes.map((child, index) => [child.name, used[index] ?? 0]));
  return { operation: plan.operation, clients: plan.clients, result, cpuSeconds };
}

/** Time for the probe to find the leader, before that is killed, and for the others to elect the next. */
const probeMs = { before: 1_000, after: 12_000 } as const;

async function measureFailovers(
  { rounds, connections, keys, valueBytes }: ClusterBenchOptions,
  systems: readonly System[],
  { timers, note }: ClusterBenchParts,
): Promise<FailoverMeasurement[]> {
  const found: FailoverMeasurement[] = [];
  const measureOne = async ({ driver }: System, failover: Failover, round: number): Promise<number> => {
    const measureMs = probeMs.before + probeMs.after;
    const plan = { connections, keys, valueBytes, measureMs, everyMs: 10, seed: round };
    driver.send({ type: 'probe', target: failover.target, plan });
    await driver.reply('measuring');
    await timers.sleep(probeMs.before);
    await failover.killLeader();
    const { pauseMs } = await driver.reply('probed');
    await failover.restore();
    return pauseMs;
  };
  for (let round = 1; round <= rounds; round += 1) {
    for (const system of systems) {
      if (system.failover === undefined) continue;
      const pauseMs = await measureOne(system, system.failover, round);
      found.push({ system: system.name, round, pauseMs });
      note(`leader killed, round ${round}/${rounds}: ${system.name} answers after ${Math.round(pauseMs)} ms`);
    }
  }
  return found;
}

/** Every system gets the same keys in the same round. */
export function planOf(
  options: ClusterBenchOptions,
  operation: OperationName,
  clients: number,
  round: number,
): LoadPlan {
  const { connections, keys, valueBytes, seconds, warmUpSeconds } = options;
  const times = { warmUpMs: warmUpSeconds * 1_000, measureMs: seconds * 1_000 };
  return { operation, clients, connections, keys, valueBytes, seed: round, ...times };
}
