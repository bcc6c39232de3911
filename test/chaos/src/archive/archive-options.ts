import { parseArgs } from 'node:util';
import { commitSeed } from '../commit-seed.ts';
import { wholeNumber } from '../whole-number.ts';

/** The options of `chaos archive`. */
export interface ArchiveChaosOptions {
  readonly seconds: number;
  readonly moments: number;
  readonly seed: number;
}

/** A run with fewer acknowledged transfers shows too little, and fails. */
export const leastTransfers = 300;

/** The text of `--help`. */
export const archiveUsage = `usage: npm run chaos -- archive [option ...]

Makes transfers on three nodes that write an archive to S3, while nodes are killed, regions are split, and the S3 server comes and goes.
Then all directories of the cluster are deleted. Each restore to a drawn moment has to equal the ledger at that moment, and a new cluster
has to get all that was acknowledged. The faults go on for up to four more minutes until ${leastTransfers} transfers have succeeded and one node has
taken the archive over from another; otherwise the run fails. It needs SeaweedFS's weed on the PATH. The last line is "N passed, M failed".

  --seconds S        how long faults begin (90)
  --moments N        the moments that are restored (20)
  --seed S           draws the faults and the moments (the commit's seed, which is printed)
  --help             this
`;

/** Reads a command line: the options, or what is wrong with it. */
export function parseArchiveOptions(
  args: readonly string[],
): ArchiveChaosOptions | 'help' | { readonly complaint: string } {
  try {
    const text = { type: 'string' } as const;
    const options = { seconds: text, moments: text, seed: text, help: { type: 'boolean' } } as const;
    const { values } = parseArgs({ args: [...args], options });
    if (values.help) return 'help';
    return {
      seconds: wholeNumber('--seconds', values.seconds, 1) ?? 90,
      moments: wholeNumber('--moments', values.moments, 1) ?? 20,
      seed: wholeNumber('--seed', values.seed, 0) ?? commitSeed,
    };
  } catch (error) {
    return { complaint: (error as Error).message };
  }
}
