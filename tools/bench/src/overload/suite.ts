import { writeFileSync } from 'node:fs';
import { cpus } from 'node:os';
import { whole } from '../cluster/report.ts';
import { runInWorkshop } from '../cluster/workshop-run.ts';
import { type OverloadOptions, type OverloadSystemName, parseOverloadOptions, systemTitles } from './options.ts';
import { drawTrials, reportTrials, type Trial } from './report.ts';
import { OverloadSystem } from './systems.ts';

/**
 * Offers puts at fixed rates from several programs to three nodes, beside etcd and PostgreSQL. Prints a table, and draws the work done
 * against the work offered.
 *
 * @throws {UsageError} for arguments that it does not know.
 */
export async function runOverloadSuite(print: (line: string) => void, args: readonly string[]): Promise<void> {
  const options = parseOverloadOptions(args);
  const { out, processes, rounds, systems, valueBytes } = options;
  // A file that cannot be written is found before the measuring.
  writeFileSync(out, '');
  print(
    `${cpus().length} cores (${cpus()[0]?.model}), Node ${process.versions.node}, ${processes} programs, values of ${valueBytes} bytes\n`,
  );
  const trials: Trial[] = [];
  for (let round = 1; round <= rounds; round += 1)
    for (const name of systems) trials.push(...(await runTrials(name, options)));
  for (const line of reportTrials(trials)) print(line);
  writeFileSync(out, drawTrials(trials));
  print(`\nThe picture is in ${out}.`);
}

/** The capacity is measured only after a long warm-up. New servers are quicker than they can stay, since they have nothing to compact. */
async function runTrials(name: OverloadSystemName, options: OverloadOptions): Promise<Trial[]> {
  const trials: Trial[] = [];
  await runInWorkshop(async (parts) => {
    const system = await OverloadSystem.start(name, options, parts);
    if (system === undefined) {
      parts.note(`${systemTitles[name]} is not installed, and is left out`);
      return;
    }
    const { factors, seconds } = options;
    await system.measureCapacity(seconds);
    const capacity = await system.measureCapacity(seconds / 2);
    for (const factor of factors) {
      const flood = await system.flood(capacity.rate, factor, seconds);
      parts.note(`${systemTitles[name]} at ${factor} × ${whole(capacity.rate)}/s: ${whole(flood.rate)}/s done`);
      trials.push({ name, factor, capacity, flood });
    }
  });
  return trials;
}
