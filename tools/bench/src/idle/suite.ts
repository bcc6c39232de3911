import { loadavg } from 'node:os';
import { makeCertificates } from '../cluster/certificates.ts';
import type { Child } from '../cluster/child.ts';
import { versionOfEtcd } from '../cluster/etcd-cluster.ts';
import { UsageError } from '../cluster/options.ts';
import type { ClusterBenchParts } from '../cluster/system.ts';
import { runInWorkshop } from '../cluster/workshop-run.ts';
import { type IdleCluster, startIdleCluster } from './idle-cluster.ts';
import { type IdleOptions, parseIdleOptions } from './options.ts';
import { type IdleMeasurement, renderIdle, summarizeIdle } from './report.ts';

/**
 * Measures the CPU time and memory of members that have no clients, beside etcd's.
 *
 * @throws {UsageError} for arguments that it does not know, and on a system without `/proc`.
 */
export async function runIdleSuite(print: (line: string) => void, args: readonly string[]): Promise<void> {
  const asked = parseIdleOptions(args);
  if (process.platform !== 'linux') throw new UsageError('the idle suite reads /proc, and so needs Linux');
  await runInWorkshop(async (parts) => {
    const { etcdCommand, note, workshop } = parts;
    const programs = asked.programs.filter((program) => program !== 'etcd' || etcdCommand !== undefined);
    if (programs.length < asked.programs.length) note('etcd is not on the PATH: nothing to compare with');
    const options = { ...asked, programs };
    const measurements: IdleMeasurement[] = [];
    const loads: number[] = [];
    for (let round = 1; round <= options.rounds; round += 1) {
      measurements.push(...(await measureRound(round, options, parts)));
      loads.push(loadavg()[0] ?? 0);
      await workshop.empty();
    }
    const rows = summarizeIdle(measurements);
    const etcdVersion = programs.includes('etcd') && etcdCommand !== undefined ? versionOfEtcd(etcdCommand) : undefined;
    if (options.isJson) {
      print(JSON.stringify({ options, nodeVersion: process.version, etcdVersion, loads, rows, measurements }));
      return;
    }
    const versions = `Node ${process.version}${etcdVersion === undefined ? '' : `, etcd ${etcdVersion}`}`;
    print(`${versions}; the machine's load in each round: ${loads.map((load) => load.toFixed(1)).join(', ')}\n`);
    print(renderIdle(rows));
  });
}

/** Founds a cluster of each program, and measures all of them in the same seconds. */
async function measureRound(round: number, options: IdleOptions, parts: ClusterBenchParts): Promise<IdleMeasurement[]> {
  const { note, timers, workshop } = parts;
  const { programs, rounds, seconds, settleSeconds } = options;
  note(`round ${round}/${rounds}: starting three members each of ${programs.join(', ')}`);
  const certs = await makeCertificates(workshop);
  const clusters: IdleCluster[] = [];
  for (const program of programs) clusters.push(await startIdleCluster(program, certs, parts));
  const whenHealthy = () => Promise.all(clusters.map((cluster) => cluster.whenHealthy()));
  await Promise.all([whenHealthy(), timers.sleep(settleSeconds * 1_000)]);
  note(`round ${round}/${rounds}: measuring for ${seconds} s`);
  const meters = clusters.flatMap(({ members, program }) => members.map((child) => ({ program, read: meter(child) })));
  await timers.sleep(seconds * 1_000);
  const measurements = meters.map(({ program, read }) => ({ program, round, ...read() }));
  // A cluster that has stopped working might use less.
  await whenHealthy();
  return measurements;
}

/** Returns a function that tells what the process has used since this call. */
function meter(child: Child): () => Omit<IdleMeasurement, 'program' | 'round'> {
  const sample = () => {
    const { usage, wakeUps } = child;
    child.check();
    if (usage === undefined) throw new Error(`the system tells nothing of ${child.name}`);
    return { ...usage, wakeUps, seconds: performance.now() / 1_000 };
  };
  const before = sample();
  return () => {
    const after = sample();
    const seconds = after.seconds - before.seconds;
    const { residentBytes, anonymousBytes } = after.residentBytes > before.residentBytes ? after : before;
    const wakeUps = [...after.wakeUps].reduce((sum, [id, count]) => sum + count - (before.wakeUps.get(id) ?? 0), 0);
    const cpuPercent = (100 * (after.cpuSeconds - before.cpuSeconds)) / seconds;
    return { member: child.name, cpuPercent, residentBytes, anonymousBytes, wakeUpsPerSecond: wakeUps / seconds };
  };
}
