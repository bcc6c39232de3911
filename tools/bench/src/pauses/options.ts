import { parseArgs } from 'node:util';
import { type SystemName, systems, UsageError } from '../cluster/options.ts';

/** The options of the pauses suite: the load, and the path of the picture. */
export interface PausesOptions {
  readonly puts: number;
  readonly clients: number;
  readonly systems: readonly SystemName[];
  /** The SVG file to write. */
  readonly out: string;
}

/**
 * Reads the arguments after the suite's name.
 *
 * @throws {UsageError} naming the argument.
 */
export function parsePausesOptions(args: readonly string[]): PausesOptions {
  const text = (otherwise: string) => ({ type: 'string', default: otherwise }) as const;
  const options = { puts: text('1000000'), clients: text('1000'), only: text(''), out: text('pauses.svg') };
  let values: { puts: string; clients: string; only: string; out: string };
  try {
    ({ values } = parseArgs({ args: [...args], options }));
  } catch (error) {
    throw new UsageError(error instanceof Error ? error.message : String(error));
  }
  const named = values.only.split(',').filter((name) => name !== '');
  const stranger = named.find((name) => !systems.some((system) => system === name));
  if (stranger !== undefined) throw new UsageError(`--only: ${stranger} is none of ${systems.join(', ')}`);
  return {
    puts: count('--puts', values.puts),
    clients: count('--clients', values.clients),
    systems: named.length === 0 ? systems : systems.filter((system) => named.includes(system)),
    out: values.out,
  };
}

function count(name: string, text: string): number {
  const value = Number(text);
  if (/^\d{1,9}$/.test(text) && value > 0) return value;
  throw new UsageError(`${name}: ${text} is no whole number from 1 to 999999999`);
}
