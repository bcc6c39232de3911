/** An option that can be set on the command line, in the environment or in a file. */
export interface ProgramOption<Key extends string = string> {
  /** Its name in a configuration file. */
  readonly key: Key;
  readonly flag: `--${string}`;
  readonly argument: string;
  readonly environment: `FLOTILLA_${string}`;
  /** A `flag` takes no argument: it is there or not. */
  readonly type: 'text' | 'number' | 'flag';
  readonly description: string;
  /** Whether the value is a list with commas, to which a repeated flag adds. */
  readonly isList?: boolean | undefined;
  /** Heading of its group in the help; without one it stands under the general heading. */
  readonly group?: string | undefined;
}

/** An option whose variable may have any name, as when it is another program's. */
export interface ForeignOption extends Omit<ProgramOption, 'environment'> {
  readonly environment: string;
}

/** An option by its name; flag and variable follow from that, so that none can differ. */
export type OptionRow<Key extends string> = Pick<
  ProgramOption<Key>,
  'key' | 'argument' | 'type' | 'description' | 'group' | 'isList'
>;

/** `maxPeerCount` is the flag `--max-peer-count` and, with the prefix `FLOTILLA_`, the variable `FLOTILLA_MAX_PEER_COUNT`. */
export function programOption<Key extends string>(
  prefix: ProgramOption['environment'],
  row: OptionRow<Key>,
): ProgramOption<Key> {
  const words = row.key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
  return { ...row, flag: `--${words}`, environment: `${prefix}${words.replaceAll('-', '_').toUpperCase()}` };
}

/** An option in short. An empty argument makes it a flag, a unit such as `<ms>` a number, and any other a text. */
export type ShortRow<Key extends string> = readonly [key: Key, argument: string, description: string];

const units = /^<(bytes|entries|factor|ms|regions|replicas|ticks)>$/;

/** {@link programOption} for each of the rows, in their order. */
export function programOptions<Key extends string>(
  prefix: ProgramOption['environment'],
  rows: readonly (OptionRow<Key> | ShortRow<Key>)[],
): ProgramOption<Key>[] {
  return rows.map((row) => {
    if ('key' in row) return programOption(prefix, row);
    const [key, argument, description] = row;
    const valueType = units.test(argument) ? 'number' : 'text';
    return programOption(prefix, { key, argument, type: argument === '' ? 'flag' : valueType, description });
  });
}
