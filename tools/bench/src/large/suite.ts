import { statfsSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { UsageError } from '../cluster/options.ts';
import { runInWorkshop } from '../cluster/workshop-run.ts';
import { type LargeOptions, parseLargeOptions } from './options.ts';
import { gibOf, runPart } from './part.ts';
import { drawParts } from './picture.ts';
import { type PartResult, partLines, verdictLines } from './report.ts';

/**
 * Loads each system with far more than its caches hold, one after the other. Figures and picture are written after each part, so that
 * an interrupted run leaves those of the parts that have ended.
 *
 * @throws {UsageError} for arguments that it does not know, and for a disk that is too small.
 */
export async function runLargeSuite(print: (line: string) => void, args: readonly string[]): Promise<void> {
  const options = parseLargeOptions(args);
  checkDisk(options);
  const { clock } = createSystemRuntime({ logger: silentLogger });
  await runInWorkshop(async (tools) => {
    const results: PartResult[] = [];
    for (const name of options.parts) {
      const result = await runPart(name, options, { ...tools, clock });
      results.push(result);
      for (const line of partLines(result)) print(line);
      writeFileSync(options.out, drawParts(results));
    }
    print(`drawn in ${options.out}`);
    for (const line of verdictLines(results)) print(line);
  });
}

/** Raft logs, overwritten values and compactions under way may take as much again as the data. */
function checkDisk(options: LargeOptions): void {
  const neededGib = 2 * Math.max(...options.parts.map((name) => gibOf(name, options) * (name === 'cluster' ? 3 : 1)));
  const { bavail, bsize } = statfsSync(tmpdir());
  const freeGib = (bavail * bsize) / 2 ** 30;
  if (freeGib >= neededGib) return;
  throw new UsageError(
    `${tmpdir()} has ${freeGib.toFixed(1)} GiB free, and the run needs ${neededGib.toFixed(1)}; set TMPDIR to another disk, or choose smaller sizes`,
  );
}
