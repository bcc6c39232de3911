import { randomInt } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { type ParseArgsConfig, parseArgs } from 'node:util';
import { profiles } from './plan.ts';
import type { PoolOptions } from './seed-pool.ts';

/** The options of `npm run sim`. */
export interface SimOptions extends PoolOptions {
  readonly from: number;
  readonly seeds: number;
  readonly profile: string;
  readonly printsTraceHash: boolean;
  /** Where to write what the clients of a single seed did and saw. */
  readonly historyFile?: string | undefined;
}

/** The options of `npm run explore`. */
export interface ExploreOptions extends PoolOptions {
  readonly minutes: number;
  /** So many seeds of each profile, however long they take. */
  readonly seeds?: number | undefined;
  readonly profiles: readonly string[];
  /** The first seed of each profile. */
  readonly from: number;
  /** The niceness of the process: 0 is the normal priority, and 19 the lowest. */
  readonly nice: number;
}

/** Options that make no sense; the message says why. */
export class SimOptionsError extends Error {
  readonly code = 'invalidOptions';
}

/** The longest seeds take a few seconds. */
export const defaultSeedSeconds = 120;

/** Tests, hunts and runs by hand count their seeds from 1, and stay below these. */
const freshSeeds = { from: 1_000_000, end: 2_000_000_000 };
const maxJobs = 256;
const profileList = `profiles: ${Object.keys(profiles).join(', ')}`;

export const usage = `usage: npm run sim -- --seeds N [--from S] [--profile NAME] [--jobs N] [--seed-seconds N]
       npm run sim -- --seed S [--profile NAME] [--trace-hash] [--history FILE]
${profileList}`;

export const exploreUsage = `usage: npm run explore -- [options]
Plays fresh seeds of the simulation's profiles in turn, and prints for each failure the command that repeats it.
  --minutes N               how long to begin new seeds, such as 0.5 or 480 (default: 10)
  --seeds N                 so many seeds of each profile, in the place of --minutes
  --profile NAME[,NAME...]  only these profiles (default: all)
  --from S                  the first seed of each profile (default: drawn at random)
  --jobs N                  threads that play seeds at once (default: one for each core)
  --nice N                  the priority, from 0 (normal) to 19 (lowest, the default)
  --seed-seconds N          the time after which a seed counts as endless; waits for a core are free (default: ${defaultSeedSeconds})
  --help                    prints this text
Ctrl-C ends the run with the verdict so far. The exit code is 1 after a failure, else 130 after Ctrl-C, and 64 for bad options.
${profileList}`;

const text = { type: 'string' } as const;
const flag = { type: 'boolean' } as const;
const sharedFlags = { from: text, profile: text, jobs: text, 'seed-seconds': text };

/** @throws {SimOptionsError} with code `invalidOptions`. */
export function parseSimOptions(args: readonly string[]): SimOptions {
  const flags = { ...sharedFlags, seeds: text, seed: text, 'trace-hash': flag, history: text };
  const values = parse(args, flags);
  const profile = knownProfile(values.profile ?? 'swarm');
  const pool = poolOptions(values);
  if (values.seed !== undefined) {
    if (values.seeds !== undefined || values.from !== undefined) {
      throw new SimOptionsError('--seed goes without --seeds and --from');
    }
    const printsTraceHash = values['trace-hash'] ?? false;
    const from = wholeNumber('--seed', values.seed);
    return { ...pool, from, seeds: 1, profile, jobs: 1, printsTraceHash, historyFile: values.history };
  }
  for (const name of ['trace-hash', 'history'] as const) {
    if (values[name] !== undefined) throw new SimOptionsError(`--${name} needs --seed`);
  }
  const from = wholeNumber('--from', values.from ?? '1');
  const seeds = wholeNumber('--seeds', values.seeds ?? '100');
  return { ...pool, from, seeds, profile, printsTraceHash: false };
}

/** @throws {SimOptionsError} with code `invalidOptions`. */
export function parseExploreOptions(args: readonly string[]): ExploreOptions {
  const values = parse(args, { ...sharedFlags, minutes: text, seeds: text, nice: text });
  const { from, seeds, minutes = '10' } = values;
  if (seeds !== undefined && values.minutes !== undefined) throw new SimOptionsError('--seeds goes without --minutes');
  if (!/^\d*\.?\d+$/.test(minutes) || Number(minutes) === 0) {
    throw new SimOptionsError(`--minutes: must be a number above 0, got ${JSON.stringify(minutes)}`);
  }
  return {
    ...poolOptions(values),
    minutes: Number(minutes),
    seeds: seeds === undefined ? undefined : wholeNumber('--seeds', seeds, 1),
    profiles: [...new Set(values.profile?.split(',').map(knownProfile) ?? Object.keys(profiles))],
    from: from === undefined ? randomInt(freshSeeds.from, freshSeeds.end) : wholeNumber('--from', from),
    nice: wholeNumber('--nice', values.nice ?? '19', 0, 19),
  };
}

function poolOptions(values: { readonly jobs?: string; readonly 'seed-seconds'?: string }): PoolOptions {
  const jobs = values.jobs ?? String(Math.min(availableParallelism(), maxJobs));
  return {
    jobs: Math.max(1, wholeNumber('--jobs', jobs, 0, maxJobs)),
    seedSeconds: wholeNumber('--seed-seconds', values['seed-seconds'] ?? String(defaultSeedSeconds), 1),
  };
}

function parse<const Flags extends NonNullable<ParseArgsConfig['options']>>(args: readonly string[], options: Flags) {
  try {
    return parseArgs({ args: [...args], options }).values;
  } catch (error) {
    throw new SimOptionsError((error as Error).message);
  }
}

function knownProfile(name: string): string {
  if (!Object.hasOwn(profiles, name)) throw new SimOptionsError(`--profile: there is no ${name || 'empty name'}`);
  return name;
}

function wholeNumber(name: string, digits: string, least = 0, most?: number): number {
  const number = Number(digits);
  if (!/^\d+$/.test(digits) || !Number.isSafeInteger(number) || number < least || number > (most ?? number)) {
    const range = most === undefined ? `of at least ${least}` : `from ${least} to ${most}`;
    throw new SimOptionsError(`${name}: must be a whole number ${range}, got ${JSON.stringify(digits)}`);
  }
  return number;
}
