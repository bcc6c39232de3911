import { parseArgs } from 'node:util';
import type { Mutant } from './mutant.ts';
import { mutants } from './mutants.ts';

/** The options of `npm run mutants`. */
export interface MutantsOptions {
  readonly mutants: readonly Mutant[];
  readonly from: number;
  readonly seeds: number;
  readonly processes: number;
  readonly lists: boolean;
  /** Whether a hunt begins with the seed that caught the mutant before. It does unless the seeds or their profile were chosen. */
  readonly triesRememberedSeeds: boolean;
  /** Whether the seeds that catch are written down for later runs. */
  readonly remembers: boolean;
}

/** Options that make no sense; the message says why. */
export class MutantsOptionsError extends Error {
  readonly code = 'invalidOptions';
}

export const usage = `usage: npm run mutants -- [--only ID[,ID...]] [--profile NAME] [--seeds N] [--from S] [--processes N] [--remember]
       npm run mutants -- --list`;

/** @throws {MutantsOptionsError} with code `invalidOptions`. */
export function parseMutantsOptions(args: readonly string[]): MutantsOptions {
  const values = parse(args);
  if (values.remember === true && values.profile !== undefined) {
    throw new MutantsOptionsError(
      "--remember: cannot be used with --profile, since a seed is kept for the mutant's own profile",
    );
  }
  return {
    mutants: select(values.only?.split(',')).map((mutant) => ({
      ...mutant,
      profile: values.profile ?? mutant.profile,
    })),
    from: wholeNumber('--from', values.from ?? '1'),
    seeds: wholeNumber('--seeds', values.seeds ?? '2000'),
    processes: wholeNumber('--processes', values.processes ?? '2'),
    lists: values.list ?? false,
    triesRememberedSeeds: values.from === undefined && values.profile === undefined,
    remembers: values.remember ?? false,
  };
}

function select(ids: readonly string[] | undefined): readonly Mutant[] {
  if (ids === undefined) return mutants;
  const unknown = ids.find((id) => !mutants.some((mutant) => mutant.id === id));
  if (unknown !== undefined) throw new MutantsOptionsError(`--only: there is no mutant ${JSON.stringify(unknown)}`);
  return mutants.filter(({ id }) => ids.includes(id));
}

function parse(args: readonly string[]) {
  try {
    return parseArgs({
      args: [...args],
      options: {
        only: { type: 'string' },
        profile: { type: 'string' },
        seeds: { type: 'string' },
        from: { type: 'string' },
        processes: { type: 'string' },
        list: { type: 'boolean' },
        remember: { type: 'boolean' },
      },
    }).values;
  } catch (error) {
    throw new MutantsOptionsError((error as Error).message);
  }
}

function wholeNumber(name: string, text: string): number {
  const number = Number(text);
  if (!/^\d+$/.test(text) || !Number.isSafeInteger(number) || number < 1) {
    throw new MutantsOptionsError(`${name}: must be a whole number of at least 1, got ${JSON.stringify(text)}`);
  }
  return number;
}
