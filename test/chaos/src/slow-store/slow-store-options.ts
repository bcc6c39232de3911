import { parseArgs } from 'node:util';

/** The options of the slow-store run. */
export interface SlowStoreOptions {
  /** Whether the scheduler moves leaders away from slow stores. */
  readonly hasPerformanceLeader: boolean;
  /** How long a sync of each store takes at least; the slow one's take ten times as long. */
  readonly syncMs: number;
}

/** The text of `--help`. */
export const slowStoreUsage = `usage: npm run chaos -- slow-store [option ...]

Starts a scheduler and three storage nodes as processes, puts at a steady rate, and makes the syncs of the node that leads most regions
ten times as slow. Passes when 99 of 100 puts soon take no more than 1.5 times as long as before, within a minute and from then on.

  --balance-only     without the scheduler performance-leader: fails unless puts stay slow
  --sync-ms N        how long a sync takes at least, 1 to 100 (4)
  --help             this
`;

/** Reads a command line: the options, or what is wrong with it. */
export function parseSlowStoreOptions(
  args: readonly string[],
): SlowStoreOptions | 'help' | { readonly complaint: string } {
  try {
    const { values } = parseArgs({
      args: [...args],
      options: {
        'balance-only': { type: 'boolean', default: false },
        'sync-ms': { type: 'string', default: '4' },
        help: { type: 'boolean', default: false },
      },
    });
    if (values.help) return 'help';
    const syncMs = Number(values['sync-ms']);
    if (Number.isInteger(syncMs) && syncMs >= 1 && syncMs <= 100) {
      return { hasPerformanceLeader: !values['balance-only'], syncMs };
    }
    return { complaint: `--sync-ms is ${JSON.stringify(values['sync-ms'])}: expected a whole number from 1 to 100` };
  } catch (error) {
    return { complaint: (error as Error).message };
  }
}
