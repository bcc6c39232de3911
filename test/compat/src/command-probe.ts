// Loaded with `--import` before a command's main module. When the process ends, this module writes the command's table of sub-commands,
// options and arguments, and the environment variables that the command has asked for, into the file that `COMMAND_PROBE_FILE` names.
//
// Help texts do not say which options are mandatory, and a bundle has its own copy of commander, which cannot be imported. But every
// `Command` of commander is an `EventEmitter` that listens for its options, and so makes itself known.
import { EventEmitter } from 'node:events';
import { writeFileSync } from 'node:fs';
import type { Command, Option } from 'commander';
import type { CommandTable, OptionEntry, ProbeResult } from './command-interface.ts';

/** The fields that commander has, but does not declare. */
type InnerCommand = Command & { readonly _actionHandler: unknown; readonly _defaultCommandName: string | null };
type InnerOption = Option & { readonly conflictsWith: readonly string[] };

const file = process.env['COMMAND_PROBE_FILE']!;
const variables = new Set<string>();
let root: Command | undefined;

const { on } = EventEmitter.prototype;
EventEmitter.prototype.on = function (this: EventEmitter, event: string | symbol, listener: () => void) {
  if (String(event).startsWith('option:')) root ??= this as unknown as Command;
  return on.call(this, event, listener);
};

process.env = new Proxy(process.env, {
  get(target, name) {
    if (String(name).startsWith('FLOTILLA_')) variables.add(String(name));
    return Reflect.get(target, name);
  },
});

process.on('exit', () => {
  while (root?.parent) root = root.parent;
  const result: ProbeResult = { table: root && tableOf(root), variables: [...variables] };
  writeFileSync(file, JSON.stringify(result));
});

function tableOf(command: Command): CommandTable {
  const { _actionHandler, _defaultCommandName } = command as InnerCommand;
  return {
    names: [command.name(), ...command.aliases()],
    runsAlone: command.commands.length === 0 || _actionHandler !== null || _defaultCommandName !== null,
    options: command.options.map((option) => entryOf(option as InnerOption, command.options)),
    arguments: command.registeredArguments.map((argument) => ({
      name: argument.name(),
      isRequired: argument.required,
      isVariadic: argument.variadic,
      choices: argument.argChoices,
    })),
    commands: command.commands.map(tableOf),
  };
}

function entryOf(option: InnerOption, siblings: readonly Option[]): OptionEntry {
  return {
    flags: [option.long, option.short].filter((flag) => flag !== undefined),
    value: option.required ? 'required' : option.optional ? 'optional' : 'none',
    isMandatory: option.mandatory && option.defaultValue === undefined,
    // The servers check their choices themselves, and name them in the placeholder, as in `--coordination <on|off>`.
    choices: option.argChoices ?? /<(.+\|.+)>/.exec(option.flags)?.[1]?.split('|'),
    variable: option.envVar,
    excludes: siblings.filter((other) => option.conflictsWith.includes(other.attributeName())).map(({ long }) => long!),
  };
}
