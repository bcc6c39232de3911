import { parseArgs } from 'node:util';
import { chosen, listOf, seconds, UsageError, wholeNumber } from '../cluster/options.ts';

/** The programs whose clusters are measured. */
export const programs = ['etcd', 'flotilla-etcd', 'flotilla-node'] as const;
/** One of those programs. */
export type Program = (typeof programs)[number];

/** The options of the idle suite. */
export interface IdleOptions {
  /** Each round founds new clusters. */
  readonly rounds: number;
  /** The time from the start of the members to the start of the measurement. */
  readonly settleSeconds: number;
  /** The length of a measurement. */
  readonly seconds: number;
  readonly programs: readonly Program[];
  readonly isJson: boolean;
}

/** The usage text. */
export const idleUsage = `npm run bench -- idle [options]

  --rounds N          times that the clusters are founded and measured; medians count (3)
  --settle S          time from the start of the members to the measurement (180)
  --seconds S         length of a measurement (30)
  --only NAME,NAME,…  ${programs.join(', ')} (all)
  --json              print everything that was measured as JSON`;

/**
 * Reads the arguments after the suite's name.
 *
 * @throws {UsageError} naming the argument.
 */
export function parseIdleOptions(args: readonly string[]): IdleOptions {
  const values = valuesOf(args);
  const only = listOf(values.only);
  const stranger = only.find((name) => !programs.some((program) => program === name));
  if (stranger !== undefined) throw new UsageError(`--only: ${stranger} is none of ${programs.join(', ')}`);
  return {
    rounds: wholeNumber('--rounds', values.rounds, 1, 1_000),
    settleSeconds: seconds('--settle', values.settle, 0),
    seconds: seconds('--seconds', values.seconds, 1),
    programs: chosen(programs, only),
    isJson: values.json,
  };
}

function valuesOf(args: readonly string[]) {
  const text = (otherwise: string) => ({ type: 'string', default: otherwise }) as const;
  const json = { type: 'boolean', default: false } as const;
  const options = { rounds: text('3'), settle: text('180'), seconds: text('30'), only: text(''), json };
  try {
    return parseArgs({ args: [...args], options }).values;
  } catch (error) {
    throw new UsageError(error instanceof Error ? error.message : String(error));
  }
}
