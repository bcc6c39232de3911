import {
  type ArgumentEntry,
  type CommandInterface,
  type CommandTable,
  type OptionEntry,
  readCommandInterface,
} from './command-interface.ts';
import type { Incompatibility } from './incompatibility.ts';

/** The main module of each command, by the command's name. */
export type Commands = ReadonlyMap<string, string>;

/** Finds everything that a script could ask of the released commands, or expect of them, and can no longer. */
export async function compareCommands(released: Commands, current: Commands): Promise<Incompatibility[]> {
  const found: Incompatibility[] = [];
  for (const [name, main] of released) {
    const mainNow = current.get(name);
    if (mainNow === undefined) found.push({ place: name, change: 'was removed' });
    else found.push(...compareInterfaces(name, await readCommandInterface(main), await readCommandInterface(mainNow)));
  }
  return found;
}

function* compareInterfaces(name: string, before: CommandInterface, now: CommandInterface): Generator<Incompatibility> {
  yield* compareTables(name, before.table, now.table, []);
  for (const variable of missing(before.variables, now.variables)) {
    yield { place: name, change: `no longer reads ${variable}` };
  }
  for (const key of missing(before.configKeys, now.configKeys)) {
    yield { place: name, change: `no longer has the configuration key ${key}` };
  }
  for (const code of missing(before.exitCodes, now.exitCodes)) {
    yield { place: name, change: `no longer lists the exit code ${code}` };
  }
  for (const [flag, code] of before.endings) {
    const codeNow = now.endings.get(flag);
    if (codeNow === undefined || codeNow === code) continue;
    yield { place: `${name} ${flag}`, change: `ends with ${codeNow} instead of ${code}` };
  }
}

/** `inherited` are the current options of the commands above, which a sub-command accepts too. */
function* compareTables(
  place: string,
  before: CommandTable,
  now: CommandTable,
  inherited: readonly OptionEntry[],
): Generator<Incompatibility> {
  if (before.runsAlone && !now.runsAlone) yield { place, change: 'now requires a sub-command' };
  const options = [...now.options, ...inherited];
  for (const option of before.options) {
    for (const flag of option.flags) {
      const optionNow = options.find(({ flags }) => flags.includes(flag));
      const changes =
        optionNow === undefined
          ? ['was removed']
          : flag === option.flags[0]
            ? optionChanges(option, optionNow, before)
            : [];
      for (const change of changes) yield { place: `${place} ${flag}`, change };
    }
  }
  for (const { flags, isMandatory } of now.options) {
    const wasMandatory = before.options.some((one) => one.isMandatory && flags.includes(one.flags[0]!));
    if (isMandatory && !wasMandatory) yield { place: `${place} ${flags[0]}`, change: 'is now required' };
  }
  yield* compareArguments(place, before.arguments, now.arguments);
  for (const command of before.commands) {
    for (const name of command.names) {
      const commandNow = now.commands.find(({ names }) => names.includes(name));
      if (commandNow === undefined) yield { place: `${place} ${name}`, change: 'was removed' };
      else if (name === command.names[0]) yield* compareTables(`${place} ${name}`, command, commandNow, options);
    }
  }
}

function* optionChanges(before: OptionEntry, now: OptionEntry, command: CommandTable): Generator<string> {
  if (before.value !== 'required' && now.value === 'required') yield 'now requires a value';
  if (before.value !== 'none' && now.value === 'none') yield 'no longer takes a value';
  // `--flag key` gave the key to the command, and would now give it to the flag.
  if (before.value === 'none' && now.value === 'optional' && command.arguments.length > 0) yield 'now takes a value';
  if (before.variable !== undefined && before.variable !== now.variable) yield `no longer reads ${before.variable}`;
  yield* choiceChanges(before.choices, now.choices);
  for (const flag of missing(now.excludes, before.excludes)) {
    if (command.options.some(({ flags }) => flags.includes(flag))) yield `can no longer be combined with ${flag}`;
  }
}

function* compareArguments(
  command: string,
  before: readonly ArgumentEntry[],
  now: readonly ArgumentEntry[],
): Generator<Incompatibility> {
  for (const [position, argument] of before.entries()) {
    const place = `${command} <${argument.name}>`;
    const argumentNow = now[position] ?? now.find(({ isVariadic }) => isVariadic);
    if (argumentNow === undefined) yield { place, change: 'was removed' };
    else if (argument.isVariadic && !argumentNow.isVariadic) yield { place, change: 'no longer takes several values' };
    for (const change of choiceChanges(argument.choices, argumentNow?.choices)) yield { place, change };
  }
  for (const [position, { name, isRequired }] of now.entries()) {
    if (isRequired && before[position]?.isRequired !== true)
      yield { place: `${command} <${name}>`, change: 'is now required' };
  }
}

function choiceChanges(before: readonly string[] | undefined, now: readonly string[] | undefined): string[] {
  if (now === undefined) return [];
  if (before === undefined) return [`now accepts only ${now.join(', ')}`];
  return missing(before, now).map((choice) => `no longer accepts ${choice}`);
}

function missing<T>(wanted: readonly T[], present: readonly T[]): T[] {
  return wanted.filter((one) => !present.includes(one));
}
