import type { Argument, Command, Option } from 'commander';
import { createProgram, type ProgramWorld } from '../../../../apps/cli/src/program.ts';
import { code, plain, table } from './markdown.ts';

/** The generated parts of `commands.md`, from the tree that `flotilla` parses its command line by. */
export function commandParts(): Record<string, string> {
  // No command is run, so nothing reaches for the terminal or a cluster.
  const program = createProgram({ version: '0' } as ProgramWorld, async () => {});
  return {
    options: table(['option', 'meaning'], optionRows(program)),
    commands: subcommandsOf(program)
      .flatMap((command) => sectionsOf(command, []))
      .join('\n\n'),
  };
}

function subcommandsOf(command: Command): Command[] {
  return command
    .createHelp()
    .visibleCommands(command)
    .filter((each) => each.name() !== 'help');
}

function sectionsOf(command: Command, parents: readonly string[]): string[] {
  const path = [...parents, command.name()];
  const rows = [
    ...command.registeredArguments
      .map((argument) => [code(usageOf(argument)), plain(command.createHelp().argumentDescription(argument))])
      .filter(([, meaning]) => meaning !== ''),
    ...optionRows(command),
  ];
  const usage = ['flotilla', ...path, ...command.registeredArguments.map(usageOf)].join(' ');
  return [
    `${parents.length === 0 ? '##' : '###'} ${path.join(' ')}`,
    `${code(usage)}: ${plain(command.description())}`,
    ...(rows.length === 0 ? [] : [table(['argument or option', 'meaning'], rows)]),
    ...subcommandsOf(command).flatMap((each) => sectionsOf(each, path)),
  ];
}

function usageOf(argument: Argument): string {
  const name = `${argument.name()}${argument.variadic ? '...' : ''}`;
  return argument.required ? `<${name}>` : `[${name}]`;
}

function optionRows(command: Command): string[][] {
  const help = command.createHelp();
  const rowOf = (option: Option) => [code(option.flags), plain(help.optionDescription(option))];
  return command.options.filter(({ hidden }) => !hidden).map(rowOf);
}
