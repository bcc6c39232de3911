// A cluster is as fast as its busiest node, so the figure is that node's share of the CPU time of all nodes, less what they use while idle.
// A share depends little on the number of cores and on other work, so one small machine can measure nine nodes.
import { loadavg } from 'node:os';
import { parseArgs } from 'node:util';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { GrpcSchedulerClient, OperatorClient } from '@flotilla/scheduler-client';
import { UsageError } from '../cluster/options.ts';
import type { ClusterBenchParts } from '../cluster/system.ts';
import { runInWorkshop } from '../cluster/workshop-run.ts';
import { wholeNumbers } from '../whole-numbers.ts';
import { type Cost, offerCalls, startScaleCluster } from './scale-cluster.ts';
import { type Workload, workloads } from './workloads.ts';

/** One cluster under one workload. */
interface Run {
  readonly nodes: number;
  readonly workload: Workload;
  readonly rate: number;
  readonly keys: number;
  readonly seconds: number;
}

const flags = {
  nodes: { type: 'string', default: '3,6,9' },
  workloads: { type: 'string', default: Object.keys(workloads).join() },
  rate: { type: 'string' },
  keys: { type: 'string', default: '20000' },
  seconds: { type: 'string', default: '120' },
} as const;

/** The options of the suite. */
export const scaleUsage = `options of the scale suite, which takes three minutes for each workload and number of nodes:
  --nodes N,...         the sizes of the clusters (${flags.nodes.default})
  --workloads NAME,...  (${flags.workloads.default})
  --rate N              calls a second (3000, and 800 for the application)
  --keys N              (${flags.keys.default})
  --seconds N           the time that the load has to spread (${flags.seconds.default})`;

/** The seconds of each measurement, and of the warm-up before the first. */
const measuredSeconds = 15;
const timestampSeconds = 3;

/**
 * Measures how evenly a load spreads over the nodes, and what a call costs before and after.
 *
 * @throws {UsageError} for an unknown workload, fewer than three nodes, and a system without `/proc`.
 */
export async function runScaleSuite(print: (line: string) => void, args: readonly string[]): Promise<void> {
  const { values } = parseArgs({ args: [...args], options: flags });
  const { keys, seconds } = wholeNumbers({ keys: values.keys, seconds: values.seconds });
  const sizes = values.nodes.split(',').map((nodes) => wholeNumbers({ nodes }).nodes);
  if (sizes.some((nodes) => nodes < 3)) throw new UsageError('--nodes needs numbers of at least 3');
  const chosen = values.workloads.split(',').map((name) => {
    const workload = Object.hasOwn(workloads, name) ? workloads[name] : undefined;
    if (workload === undefined) throw new UsageError(`--workloads needs some of ${flags.workloads.default}`);
    return { name, workload, rate: wholeNumbers({ rate: values.rate ?? workload.rate }).rate };
  });
  if (process.platform !== 'linux') throw new UsageError('the scale suite reads /proc, and so needs Linux');
  await runInWorkshop(async (parts) => {
    for (const { name, rate, workload } of chosen) {
      for (const nodes of sizes) {
        print(`${name}, ${nodes} nodes, Node ${process.version}`);
        for (const line of await measure({ nodes, workload, rate, keys, seconds }, parts)) print(`  ${line}`);
        await parts.workshop.empty();
      }
    }
  });
}

async function measure(run: Run, parts: ClusterBenchParts): Promise<string[]> {
  const { note, timers } = parts;
  const { db, founders, nodes } = await startScaleCluster(run.nodes, parts);
  const connection = { endpoints: founders, runtime: createSystemRuntime({ logger: silentLogger }) };
  const operators = await OperatorClient.connect(connection);
  const scheduler = await GrpcSchedulerClient.connect(connection);
  const errors: unknown[] = [];
  const onError = (error: unknown): void => void errors.push(error);
  try {
    await operators.changeSettings([{ key: 'hotRegionScheduleLimit', value: '0' }], false);
    const { call, close } = await run.workload.prepare(db, run.keys, onError);
    const offer = (seconds: number, rate = run.rate) => offerCalls(nodes, { rate, call, onError }, seconds, timers);
    note('measuring one region');
    await offer(measuredSeconds);
    const before = await offer(measuredSeconds);
    // Long enough for the scheduler to forget the load, so that the time below includes its wait for a lasting one.
    await offer(measuredSeconds, 0);
    const idle = await offer(measuredSeconds, 0);
    await operators.changeSettings([{ key: 'hotRegionScheduleLimit', value: '4' }], false);
    note(`letting the load spread for ${run.seconds} s`);
    await offer(Math.max(0, run.seconds - measuredSeconds));
    const after = await offer(measuredSeconds);
    const moves = (await operators.listOperators()).filter(({ kind }) => kind === 'hot-region');
    const stores = await operators.listStores();
    await close();
    const stamp = { rate: 100, call: () => scheduler.allocateTimestamps(1), onError };
    const stamps = await offerCalls(nodes, stamp, timestampSeconds, timers);
    const lastBeganS = Math.min(...moves.map(({ beganAgoMs = 0 }) => beganAgoMs)) / 1000;
    return [
      `one region: ${describeCost(before, idle)}`,
      `after ${run.seconds} s: ${describeCost(after, idle)}`,
      `a call costs the nodes ${(sum(microsPerCall(after, idle)) / sum(microsPerCall(before, idle))).toFixed(2)} times as much; ${errors.length} calls failed${errors.length === 0 ? '' : `, first with ${String(errors[0])}`}`,
      `${moves.length} moves and splits${moves.length === 0 ? '' : `, the last ${Math.round(lastBeganS)} s before the end`}; leaders/replicas: ${stores.map((store) => `${store.leaderCount}/${store.regionCount}`).join(' ')}`,
      ...stores.flatMap(({ hotSpot }) => (hotSpot ? [`hot spot in region ${hotSpot.regionId}: ${hotSpot.cause}`] : [])),
      `a request for timestamps costs the scheduler's leader ${Math.round(Math.max(...microsPerCall(stamps, idle)))} µs; the machine's load is ${loadavg()[0]?.toFixed(1)}`,
    ];
  } finally {
    await Promise.all([db.close(), operators.close(), scheduler.close()]);
  }
}

function describeCost(cost: Cost, idle: Cost): string {
  const micros = microsPerCall(cost, idle);
  const busiest = (Math.max(...micros) * micros.length) / sum(micros);
  return (
    `${Math.round(cost.calls / cost.seconds)} calls a second; the busiest node has ${busiest.toFixed(2)} times its even share; ` +
    `µs for a call: ${Math.round(sum(micros))} on the nodes (${micros.map(Math.round).join(' ')}), ` +
    `${Math.round((1e6 * cost.clientSeconds) / cost.calls)} in the client`
  );
}

function microsPerCall({ calls, nodeSeconds, seconds }: Cost, idle: Cost): number[] {
  return nodeSeconds.map((used, index) => {
    const idleSeconds = ((idle.nodeSeconds[index] ?? 0) * seconds) / idle.seconds;
    return Math.max(0, (1e6 * (used - idleSeconds)) / calls);
  });
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
