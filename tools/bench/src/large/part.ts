import { rmSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import type { Clock } from '@flotilla/runtime';
import { type Child, ownProcess } from '../cluster/child.ts';
import { type FlotillaCluster, startFlotilla } from '../cluster/flotilla-cluster.ts';
import type { ClusterBenchParts } from '../cluster/system.ts';
import type { LargeOptions, PartName } from './options.ts';
import { type PhasePlan, type PhaseProgress, valueBytes } from './phase.ts';
import { type PartResult, type PhaseResult, partTitles, progressLine, type Sample } from './report.ts';
import type { StoreTarget } from './stores.ts';

const sampleMs = 1_000;
const samplesPerNote = 15;

/** The means of a run. */
export interface PartTools extends Pick<ClusterBenchParts, 'workshop' | 'timers' | 'note'> {
  readonly clock: Clock;
}

/** The GiB that a part is loaded with. */
export function gibOf(name: PartName, options: LargeOptions): number {
  return name === 'cluster' ? options.clusterGib : options.gib;
}

/** Loads one system, reads and overwrites at random, then kills and restarts it. Its processes and data are gone afterwards. */
export async function runPart(name: PartName, options: LargeOptions, tools: PartTools): Promise<PartResult> {
  const { clock, timers, workshop } = tools;
  const { callers, firstPort } = options;
  const cluster =
    name === 'cluster' ? await startFlotilla(workshop, timers, { profileDirectory: undefined, firstPort }) : undefined;
  const target = targetOf(name, options, workshop.directoryOf(name), cluster);
  const startDriver = async (): Promise<Child> => {
    const child = workshop.start({
      ...ownProcess('large-driver', workshop.logPath(name), [JSON.stringify(target)]),
      name,
    });
    await child.reply('ready');
    return child;
  };
  const driver = await startDriver();
  const servers = cluster?.processes ?? [driver];
  const run = (plan: Omit<PhasePlan, 'callers'>) => runPhase(name, { ...plan, callers }, driver, servers, tools);
  const wantedKeys = Math.round((gibOf(name, options) * 2 ** 30) / valueBytes);
  const load = await run({ name: 'load', keys: wantedKeys, limitMs: options.loadMinutes * 60_000 });
  const keys = load.succeeded + load.failed;
  const read = await run({ name: 'read', keys, limitMs: options.seconds * 1_000 });
  const overwrite = await run({ name: 'overwrite', keys, limitMs: options.seconds * 1_000 });

  await killAll([cluster?.first ?? driver]);
  const killedAtMs = clock.monotonicMs();
  await (cluster === undefined ? startDriver() : cluster.restore());
  const restartMs = clock.monotonicMs() - killedAtMs;

  await killAll(workshop.children);
  for (const directory of [name, ...servers.map((server) => server.name)]) {
    rmSync(workshop.directoryOf(directory), { recursive: true });
  }
  return { name, wantedKeys, phases: [load, read, overwrite], restartMs };
}

function targetOf(name: PartName, options: LargeOptions, directory: string, cluster?: FlotillaCluster): StoreTarget {
  if (cluster !== undefined) return { type: 'cluster', addresses: cluster.addresses };
  if (name === 'level') return { type: 'level', directory };
  const entry = name === 'baseline' ? options.baselineEntry : undefined;
  const entryUrl = entry === undefined ? import.meta.resolve('flotilla') : pathToFileURL(entry).href;
  return { type: 'open', entryUrl, directory };
}

async function killAll(children: readonly Child[]): Promise<void> {
  for (const child of children) child.kill();
  await Promise.all(children.map((child) => child.ended));
}

async function runPhase(
  part: PartName,
  plan: PhasePlan,
  driver: Child,
  servers: readonly Child[],
  { note, timers }: PartTools,
): Promise<PhaseResult> {
  const usageOf = () => servers.flatMap((server) => server.usage ?? []);
  const writtenBytes = (): number => usageOf().reduce((sum, usage) => sum + (usage.writtenBytes ?? 0), 0);
  const writtenBefore = writtenBytes();
  const samples: Sample[] = [];
  driver.send({ type: 'beginPhase', plan });
  await driver.reply('measuring');
  for (let last: PhaseProgress | undefined; ; ) {
    await timers.sleep(sampleMs);
    for (const server of servers) server.check();
    driver.send({ type: 'progress' });
    const { progress } = await driver.reply('progress');
    samples.push({
      ms: progress.elapsedMs - (last?.elapsedMs ?? 0),
      calls: progress.succeeded - (last?.succeeded ?? 0),
      pauseMs: progress.pauseMs,
      anonymousBytes: Math.max(0, ...usageOf().map((usage) => usage.anonymousBytes)),
    });
    last = progress;
    if (progress.isDone) return { ...progress, name: plan.name, samples, writtenBytes: writtenBytes() - writtenBefore };
    if (samples.length % samplesPerNote > 0) continue;
    note(`${partTitles[part]}, ${progressLine(plan, progress, samples.slice(-samplesPerNote))}`);
  }
}
