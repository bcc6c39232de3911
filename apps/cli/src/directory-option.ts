import { type Command, Option } from 'commander';

const flag = '--data-dir';

/** The option of the commands that can read stopped nodes instead of a cluster. */
export interface InDirectories {
  /** The directories of stopped nodes, or that of `open()`. */
  readonly dataDir?: readonly string[] | undefined;
}

/** Makes the option `--data-dir PATH`, which may be repeated. */
export function directoryOption(
  description = 'read a data directory that is not in use instead of a cluster; repeat it for several nodes',
): Option {
  return new Option(`${flag} <path>`, description).argParser((path, earlier: readonly string[] = []) => [
    ...earlier,
    path,
  ]);
}

/**
 * Moves each `--data-dir` that stands before the command's name behind the command's arguments. The program cannot own the option,
 * because it would then take the option away from `check` and `playground`, where it has other meanings.
 */
export function withDirectoriesLast(program: Command, args: readonly string[]): string[] {
  const [before, moved]: [string[], string[]] = [[], []];
  const takesValue = (arg: string): boolean =>
    arg === flag || program.options.some(({ long, required }) => required && long === arg);
  const rest = [...args];
  for (let arg = rest[0]; arg?.startsWith('-') === true && arg !== '--'; arg = rest[0]) {
    (arg.split('=')[0] === flag ? moved : before).push(...rest.splice(0, takesValue(arg) ? 2 : 1));
  }
  rest.splice(rest.includes('--') ? rest.indexOf('--') : rest.length, 0, ...moved);
  return [...before, ...rest];
}
