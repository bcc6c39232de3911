import { type ClusterBenchResult, type Measurement, measure, planOf } from '../cluster/measure.ts';
import { type ClusterBenchOptions, parseFreshOptions } from '../cluster/options.ts';
import { compareClusters } from '../cluster/suite.ts';
import { type ClusterBenchParts, startSystems } from '../cluster/system.ts';

const puts = 1_000;
/** Lets the nodes finish their start, which is not what this suite measures. */
const settleMs = 3_000;
const limitMs = 600_000;

/**
 * Measures the first puts of one client on clusters that have just been founded, as V8 has optimized nothing yet.
 *
 * @throws {UsageError} for arguments that it does not know.
 */
export async function runFreshSuite(print: (line: string) => void, args: readonly string[]): Promise<void> {
  await compareClusters(print, parseFreshOptions(args), measureFirstPuts);
}

async function measureFirstPuts(options: ClusterBenchOptions, parts: ClusterBenchParts): Promise<ClusterBenchResult> {
  const { note, timers, workshop } = parts;
  const measurements: Measurement[] = [];
  const peakBytes: Record<string, number> = {};
  for (let round = 1; round <= options.rounds; round += 1) {
    const plan = {
      ...planOf(options, 'put', 1, round),
      connections: 1,
      warmUpMs: 0,
      measureMs: limitMs,
      operations: puts,
    };
    for (const name of options.systems) {
      const [system] = await startSystems({ ...options, systems: [name] }, parts, { ...plan, keys: 0 });
      if (system === undefined) continue;
      await timers.sleep(settleMs);
      const measured = await measure(system, plan);
      measurements.push({ system: name, round, ...measured });
      note(`round ${round}/${options.rounds}: ${name} took ${measured.result.seconds.toFixed(2)} s for ${puts} puts`);
      for (const { name, usage } of workshop.children)
        peakBytes[name] = Math.max(peakBytes[name] ?? 0, usage?.peakBytes ?? 0);
      if (options.profileDirectory !== undefined) await Promise.all(workshop.children.map((child) => child.stop()));
      await workshop.empty();
    }
  }
  return { measurements, failovers: [], peakBytes };
}
