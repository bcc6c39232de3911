import { parseArgs } from 'node:util';
import { UsageError } from '../cluster/options.ts';
import { wholeNumbers } from '../whole-numbers.ts';

/** The options of the outages suite. */
export interface OutagesOptions {
  /** The megabytes of values that each cluster is loaded with. */
  readonly mb: number;
  readonly awaySeconds: number;
  /** The overwrites a second during each event, and as many gets. */
  readonly rate: number;
  /** A project that has installed another release. */
  readonly otherProject: string | undefined;
}

/** The options of the outages suite, for `--help`. */
export const outagesUsage = `options of the outages suite:
  --mb N         MB of values in each cluster; TMPDIR needs six times as much for each (default: 2000)
  --away N       seconds for which a node stays away (default: 600)
  --rate N       overwrites a second during each event, and as many gets (default: 100)
  --beside DIR   also measures the nodes of the release that the project DIR has installed`;

/** @throws {UsageError} for arguments that it does not know. */
export function parseOutagesOptions(args: readonly string[]): OutagesOptions {
  try {
    const text = { type: 'string' } as const;
    const { values } = parseArgs({ args: [...args], options: { mb: text, away: text, rate: text, beside: text } });
    const { away, mb, rate } = wholeNumbers({
      mb: values.mb ?? 2000,
      away: values.away ?? 600,
      rate: values.rate ?? 100,
    });
    return { mb, awaySeconds: away, rate, otherProject: values.beside };
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}
