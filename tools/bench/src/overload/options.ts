import { parseArgs } from 'node:util';
import { UsageError } from '../cluster/options.ts';
import { wholeNumbers } from '../whole-numbers.ts';

/** The systems of the overload suite, with their titles. */
export const systemTitles = {
  flotilla: 'Flotilla',
  'flotilla-etcd': "Flotilla, etcd's protocol",
  etcd: 'etcd',
  postgres: 'PostgreSQL',
} as const;

/** One of `systemTitles`. */
export type OverloadSystemName = keyof typeof systemTitles;

/** The options of the overload suite. */
export interface OverloadOptions {
  readonly systems: readonly OverloadSystemName[];
  /** The offered rates, as multiples of each system's capacity. */
  readonly factors: readonly number[];
  readonly processes: number;
  readonly seconds: number;
  readonly rounds: number;
  readonly valueBytes: number;
  readonly out: string;
  /** A project that has `pg`. */
  readonly peers: string | undefined;
}

/** The options of the overload suite, for `--help`. */
export const overloadUsage = `options of the overload suite:
  --only LIST      some of ${Object.keys(systemTitles).join(',')}
  --factors LIST   the offered rates, as multiples of a system's capacity (default: 0.5,1,2,3,5)
  --processes N    the programs that make the calls (default: 4)
  --seconds N      the length of each flood, of which the second half is measured (default: 24)
  --rounds N       floods at each rate (default: 3)
  --value-bytes N  (default: 1000)
  --out FILE       the picture (default: overload.svg)
  --peers DIR      a project that has pg installed`;

/** @throws {UsageError} for arguments that it does not know. */
export function parseOverloadOptions(args: readonly string[]): OverloadOptions {
  const text = (value: string) => ({ type: 'string', default: value }) as const;
  const options = {
    only: text(Object.keys(systemTitles).join(',')),
    factors: text('0.5,1,2,3,5'),
    processes: text('4'),
    seconds: text('24'),
    rounds: text('3'),
    'value-bytes': text('1000'),
    out: text('overload.svg'),
    peers: { type: 'string' },
  } as const;
  try {
    const { factors: list, only, out, peers, ...counts } = parseArgs({ args: [...args], options }).values;
    const { 'value-bytes': valueBytes, ...numbers } = wholeNumbers(counts);
    const systems = only.split(',');
    const unknown = systems.find((name) => !Object.hasOwn(systemTitles, name));
    if (unknown !== undefined) throw new Error(`--only: there is no system "${unknown}"`);
    const factors = list.split(',').map(Number);
    if (!factors.every((factor) => factor > 0 && factor <= 100))
      throw new Error(`--factors: must be numbers above 0 and up to 100, got "${list}"`);
    return { ...numbers, systems: systems as OverloadSystemName[], factors, valueBytes, out, peers };
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}
