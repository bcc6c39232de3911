import { parseArgs } from 'node:util';

/** Reads options that are positive numbers, and a choice of names, which are all by default. Ends the process for `--help` and for mistakes. */
export function readCommandLine<Option extends string, Name extends string>(
  usage: string,
  defaults: Readonly<Record<Option, number>>,
  names: readonly Name[],
): { readonly numbers: Record<Option, number>; readonly chosen: readonly Name[] } {
  try {
    const options = Object.fromEntries(Object.keys(defaults).map((name) => [name, { type: 'string' } as const]));
    const { positionals, values } = parseArgs({
      options: { ...options, help: { type: 'boolean' } },
      allowPositionals: true,
    });
    if (values.help === true) {
      process.stdout.write(usage);
      process.exit(0);
    }
    const given = Object.entries(values).map(([name, text]) => {
      if (!(Number(text) > 0)) throw new Error(`--${name} must be a number above 0`);
      return [name, Number(text)];
    });
    const unknown = positionals.find((name) => !names.includes(name as Name));
    if (unknown !== undefined) throw new Error(`${unknown} is none of ${names.join(', ')}`);
    return {
      numbers: { ...defaults, ...Object.fromEntries(given) },
      chosen: positionals.length > 0 ? (positionals as Name[]) : names,
    };
  } catch (error) {
    process.stderr.write(`${(error as Error).message}\n`);
    return process.exit(64);
  }
}
