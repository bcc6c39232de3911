import { type Command, Option } from 'commander';

const flag = '--data-dir';

/** Makes the option `--data-dir PATH`, which may be repeated. */
export function directoryOption(
  description = 'read a shared or closed directory instead of a cluster; repeat it for several stopped nodes',
): Option {
  return new Option(`${flag} <path>`, description).argParser((path, earlier: readonly string[] = []) => [
    ...earlier,
    path,
  ]);
}

/** Gives `--data-dir` to each of the commands, or to each of its subcommands, unless it has the option already. */
export function addDirectoryOption(commands: readonly Command[]): void {
  for (const command of commands) {
    if (command.commands.length > 0) addDirectoryOption(command.commands);
    else if (!command.options.some(({ long }) => long === flag)) {
      command.addOption(directoryOption('use the directory of open(), shared or closed, instead of a cluster'));
    }
  }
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
