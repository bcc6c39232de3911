import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { UsageError } from '../cluster/options.ts';

/** The parts of the large suite, in the order of a run. */
const partNames = ['open', 'cluster', 'level', 'baseline'] as const;
/** `open()`, three nodes, plain classic-level, or the `open()` of another checkout. */
export type PartName = (typeof partNames)[number];

/** What the large suite measures, and at which sizes. */
export interface LargeOptions {
  readonly parts: readonly PartName[];
  /** Loaded into each part but the cluster. */
  readonly gib: number;
  readonly clusterGib: number;
  /** Length of the reads, and of the overwrites. */
  readonly seconds: number;
  /** Ends a load that is not complete by then. */
  readonly loadMinutes: number;
  readonly callers: number;
  /** The entry file of the package `flotilla` in the checkout that is compared. */
  readonly baselineEntry: string | undefined;
  /** The first of the nodes' three ports; free ones unless given. */
  readonly firstPort: number | undefined;
  /** The SVG file to write. */
  readonly out: string;
}

/** The usage text. */
export const largeUsage = `npm run bench -- large [options]

  --only LIST         parts to run, of ${partNames.join(', ')} (all)
  --gib N             GiB loaded into open(), classic-level and the baseline (10)
  --cluster-gib N     GiB loaded into three nodes (3)
  --seconds S         length of the reads, and of the overwrites (60)
  --load-minutes M    end a load after this time, complete or not (120)
  --callers N         concurrent callers (256)
  --baseline DIR      a built checkout of another version, whose open() is measured too
  --first-port N      the nodes listen on this port and the next two (free ports)
  --out FILE          the picture (large.svg)`;

/**
 * Reads the arguments after the suite's name.
 *
 * @throws {UsageError} naming the argument.
 */
export function parseLargeOptions(args: readonly string[]): LargeOptions {
  const values = readArguments(args);
  const named = values.only.split(',').filter((name) => name !== '');
  const stranger = named.find((name) => !partNames.some((part) => part === name));
  if (stranger !== undefined) throw new UsageError(`--only: ${stranger} is none of ${partNames.join(', ')}`);
  const baselineEntry = values.baseline === undefined ? undefined : entryIn(values.baseline);
  if (baselineEntry === undefined && named.includes('baseline'))
    throw new UsageError('--only: baseline needs --baseline DIR');
  // Found out now, rather than after an hour.
  if (!existsSync(dirname(resolve(values.out))))
    throw new UsageError(`--out: the directory of ${values.out} does not exist`);
  const isRun = (part: PartName): boolean =>
    named.length > 0 ? named.includes(part) : part !== 'baseline' || baselineEntry !== undefined;
  const port = values['first-port'];
  return {
    parts: partNames.filter(isRun),
    gib: numberOf('--gib', values.gib, 0.001, 4_000),
    clusterGib: numberOf('--cluster-gib', values['cluster-gib'], 0.001, 4_000),
    seconds: numberOf('--seconds', values.seconds, 0.1, 86_400),
    loadMinutes: numberOf('--load-minutes', values['load-minutes'], 0.01, 100_000),
    callers: Math.round(numberOf('--callers', values.callers, 1, 100_000)),
    baselineEntry,
    firstPort: port === undefined ? undefined : Math.round(numberOf('--first-port', port, 1, 65_533)),
    out: values.out,
  };
}

function readArguments(args: readonly string[]) {
  const text = (otherwise: string) => ({ type: 'string', default: otherwise }) as const;
  const options = {
    only: text(''),
    gib: text('10'),
    'cluster-gib': text('3'),
    seconds: text('60'),
    'load-minutes': text('120'),
    callers: text('256'),
    baseline: { type: 'string' },
    'first-port': { type: 'string' },
    out: text('large.svg'),
  } as const;
  try {
    return parseArgs({ args: [...args], options }).values;
  } catch (error) {
    throw new UsageError(error instanceof Error ? error.message : String(error));
  }
}

function entryIn(checkout: string): string {
  const entry = join(resolve(checkout), 'packages', 'flotilla', 'dist', 'main', 'index.js');
  if (existsSync(entry)) return entry;
  throw new UsageError(`--baseline: ${checkout} is not a built checkout; ${entry} is missing`);
}

function numberOf(name: string, text: string, least: number, most: number): number {
  const value = Number(text);
  if (/^\d*\.?\d+$/.test(text) && value >= least && value <= most) return value;
  throw new UsageError(`${name}: ${text} is no number from ${least} to ${most}`);
}
