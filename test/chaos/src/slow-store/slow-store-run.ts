import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createRawClient } from '@flotilla/client';
import type { Runtime } from '@flotilla/runtime';
import { GrpcSchedulerClient } from '@flotilla/scheduler-client';
import { ProcessCluster, ProcessUnderTest, waitUntil } from '@flotilla/test-harness';
import { programs } from '../programs.ts';
import { compileSyncFaults, SyncFaults } from '../world/sync-faults.ts';
import type { SlowStoreOptions } from './slow-store-options.ts';
import { p99, SteadyPuts } from './steady-puts.ts';

/** Regions so small that the keys make some dozens of them. */
const nodeOptions = [
  '--region-max-bytes',
  '131072',
  '--region-split-bytes',
  '65536',
  '--split-check-interval-ms',
  '1000',
  // With a long --sync-ms the slow node would hand over by itself, and the run is about the scheduler.
  '--disk-stall-ms',
  '0',
];
const load = { keys: 3_000, valueBytes: 1_024, rate: 200 };
const windowMs = 5_000;
/** Windows before the syncs become slow, while they are, and after. */
const windows = { normal: 3, slow: 15, after: 6 };
/** The target: the factor over normal latency that is acceptable, and the time allowed to get back to it. */
const bearable = 1.5;
const limitMs = 60_000;
const slowdown = 10;
const spreadLimitMs = 60_000;
/** Stores lead equally many regions, but for what balance tolerates. */
const fewestLed = 5;

/** Measures how a store with slow syncs affects writers; returns whether the target was met. */
export async function runSlowStore(
  options: SlowStoreOptions,
  runtime: Runtime,
  say: (line: string) => void,
): Promise<boolean> {
  const { hasPerformanceLeader, syncMs } = options;
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-slow-store-'));
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
  const compiled = compileSyncFaults(directory);
  if ('problem' in compiled) throw new Error(`syncs cannot be changed here: ${compiled.problem}`);
  const syncs = [0, 1, 2].map((node) => new SyncFaults(compiled.library, join(directory, `syncs-${node + 1}`)));
  const placementOf = (member: 'scheduler' | number) => {
    return member === 'scheduler' ? {} : { environment: syncs[member]?.environment ?? {} };
  };
  const cluster = await ProcessCluster.create({ programs, directory, nodeOptions, placementOf });
  try {
    say('starting three nodes and a scheduler');
    await cluster.startAll();
    const scheduler = await GrpcSchedulerClient.connect({ endpoints: [cluster.schedulerAddress], runtime });
    const client = createRawClient({ schedulerClient: scheduler, runtime });
    const puts = new SteadyPuts({ client, runtime, ...load });
    await puts.fill();
    if (!hasPerformanceLeader) await command(cluster, 'scheduler', 'remove', 'performance-leader');
    await waitUntil(
      'every store to lead some regions',
      async () => (await ledBy(cluster)).every((count) => count >= fewestLed),
      spreadLimitMs,
    );
    for (const each of syncs) each.setDelay(syncMs);
    const running = puts.run();
    const measuring = measure(cluster, puts, syncs, options, runtime, say);
    const { normal, slow } = await Promise.race([measuring, running.then(() => measuring)]);
    puts.stop();
    await running;
    await client.close();
    await scheduler.close();
    return judge(normal, slow, hasPerformanceLeader, say);
  } finally {
    await cluster.close();
  }
}

/** The p99 before a store became slow, and in each window from then on. */
interface Measured {
  readonly normal: number;
  readonly slow: readonly number[];
}

async function measure(
  cluster: ProcessCluster,
  puts: SteadyPuts,
  syncs: readonly SyncFaults[],
  { hasPerformanceLeader, syncMs }: SlowStoreOptions,
  runtime: Runtime,
  say: (line: string) => void,
): Promise<Measured> {
  const nextWindow = async (): Promise<readonly number[]> => {
    await runtime.timers.sleep(windowMs);
    const times = puts.takeTimes();
    say(`p99 ${p99(times).toFixed(1).padStart(6)} ms, regions led: ${(await ledBy(cluster)).join(', ')}`);
    return times;
  };
  // The first one has the connections of the clients in it.
  await nextWindow();
  const before: number[] = [];
  for (let window = 0; window < windows.normal; window += 1) before.push(...(await nextWindow()));
  const led = await ledBy(cluster);
  const slowNode = led.indexOf(Math.max(...led));
  say(`syncs of node ${slowNode + 1} take ${slowdown * syncMs} ms instead of ${syncMs} ms`);
  syncs[slowNode]?.setDelay(slowdown * syncMs);
  const slow: number[] = [];
  for (let window = 0; window < windows.slow; window += 1) slow.push(p99(await nextWindow()));
  // Where nothing has moved, nothing comes back.
  if (!hasPerformanceLeader) return { normal: p99(before), slow };
  say(`syncs of node ${slowNode + 1} take ${syncMs} ms again`);
  syncs[slowNode]?.setDelay(syncMs);
  for (let window = 0; window < windows.after; window += 1) await nextWindow();
  return { normal: p99(before), slow };
}

function judge(
  normal: number,
  slow: readonly number[],
  hasPerformanceLeader: boolean,
  say: (line: string) => void,
): boolean {
  const lastBad = slow.findLastIndex((each) => each > bearable * normal);
  const recoveredMs = (lastBad + 1) * windowMs;
  const hasRecovered = recoveredMs <= limitMs;
  const what = hasRecovered
    ? `from ${recoveredMs / 1_000} s on no more than ${bearable} times that`
    : `more than ${bearable} times that for ${recoveredMs / 1_000} s`;
  say(`p99 was ${normal.toFixed(1)} ms before; with a slow store it was ${what}`);
  const isRight = hasRecovered === hasPerformanceLeader;
  say(isRight ? '1 passed, 0 failed' : '0 passed, 1 failed');
  return isRight;
}

/** How many regions each node leads, by its own word. */
async function ledBy(cluster: ProcessCluster): Promise<number[]> {
  const statuses = await cluster.statuses();
  return statuses.map(({ status }) => {
    return status.regions.filter(({ leader }) => leader?.storeId === status.store.id).length;
  });
}

/** Gives an order on the command line. */
async function command(cluster: ProcessCluster, ...order: readonly string[]): Promise<void> {
  const args = [programs.flotilla, '--scheduler', cluster.schedulerAddress, ...order];
  const { code, errors } = await new ProcessUnderTest('flotilla', args).ended;
  if (code !== 0) throw new Error(`flotilla ${order.join(' ')} ended with ${code}: ${errors.trim()}`);
}
