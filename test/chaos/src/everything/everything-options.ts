import { parseArgs } from 'node:util';
import { commitSeed } from '../commit-seed.ts';
import { wholeNumber } from '../whole-number.ts';

const stageNames = ['memory', 'disk', 'cluster'] as const;

/** Where a seed plays. */
export type StageName = (typeof stageNames)[number];

/** The options of `chaos everything`. */
export interface EverythingOptions {
  readonly stages: readonly StageName[];
  readonly from: number;
  readonly seeds: number;
  readonly seconds: number;
}

/** The text of `--help`. */
export const everythingUsage = `usage: npm run chaos -- everything [option ...]

Plays the workload of the simulation's profile "everything" on the real product, and judges it with the same checker. Each seed draws a
subset of features, kinds of call and callers, and what the wall clocks do. The last line is "N passed, M failed".

  --on STAGE,...     memory or disk, for open(); cluster, for three nodes that some seeds kill and stop (all three)
  --from S           the first seed (the commit's seed, which is printed)
  --seeds N          the seeds for each stage (10)
  --seconds S        how long the callers of a seed work (3)
  --help             this
`;

/** Reads a command line: the options, or what is wrong with it. */
export function parseEverythingOptions(
  args: readonly string[],
): EverythingOptions | 'help' | { readonly complaint: string } {
  try {
    const text = { type: 'string' } as const;
    const options = { on: text, from: text, seeds: text, seconds: text, help: { type: 'boolean' } } as const;
    const { values } = parseArgs({ args: [...args], options });
    if (values.help) return 'help';
    const stages = values.on?.split(',') ?? stageNames;
    const unknown = stages.find((name) => !stageNames.includes(name as StageName));
    if (unknown !== undefined) return { complaint: `--on: expected ${stageNames.join(', ')}; got "${unknown}"` };
    return {
      stages: stages as readonly StageName[],
      from: wholeNumber('--from', values.from, 0) ?? commitSeed,
      seeds: wholeNumber('--seeds', values.seeds, 1) ?? 10,
      seconds: wholeNumber('--seconds', values.seconds, 1) ?? 3,
    };
  } catch (error) {
    return { complaint: (error as Error).message };
  }
}
