import { writeFileSync } from 'node:fs';
import { measure } from '../cluster/measure.ts';
import type { LoadPlan } from '../cluster/message.ts';
import { systemNames } from '../cluster/report.ts';
import { startSystems } from '../cluster/system.ts';
import { runInWorkshop } from '../cluster/workshop-run.ts';
import { parsePausesOptions } from './options.ts';
import { drawRuns, type PicturedRun } from './picture.ts';

/**
 * Has each system take a million puts, one system after the other, prints the worst pauses and draws the runs over time.
 *
 * @throws {UsageError} for arguments that it does not know.
 */
export async function runPausesSuite(print: (line: string) => void, args: readonly string[]): Promise<void> {
  const options = parsePausesOptions(args);
  const plan: LoadPlan = {
    operation: 'put',
    clients: options.clients,
    connections: 4,
    keys: 100_000,
    valueBytes: 256,
    // Clients connect meanwhile, which is no pause of the cluster.
    warmUpMs: 1_000,
    measureMs: 3_600_000,
    operations: options.puts,
    seed: 1,
  };
  await runInWorkshop(async (parts) => {
    const systems = await startSystems({ ...options, profileDirectory: undefined }, parts, plan);
    const runs: PicturedRun[] = [];
    for (const system of systems) {
      const { result } = await measure(system, plan);
      const longest = Math.max(...result.timeline.map(({ longestPauseMs }) => longestPauseMs));
      const name = systemNames[system.name];
      const rate = Math.round(result.operations / result.seconds).toLocaleString('en');
      print(
        `${name}: ${result.operations.toLocaleString('en')} puts, ${rate}/s, p99 ${result.p99Ms.toFixed(1)} ms, ` +
          `longest pause ${Math.round(longest)} ms, ${result.errors} errors`,
      );
      runs.push({ name, timeline: result.timeline });
    }
    writeFileSync(options.out, drawRuns(runs));
    print(`drawn in ${options.out}`);
  });
}
