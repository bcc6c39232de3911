import type { Command } from 'commander';

/** What other programs call our commands. Commander suggests by spelling, and would offer `help` for `del`. */
const usualNames: Readonly<Record<string, readonly string[]>> = {
  del: ['delete', 'remove'],
  rm: ['delete', 'remove'],
  remove: ['delete'],
  delete: ['remove'],
  set: ['put'],
  put: ['set'],
  ls: ['list', 'scan'],
  list: ['scan'],
  keys: ['scan'],
  cat: ['get'],
  import: ['load'],
};

/** The error text of commander, with a better suggestion if the unknown command is another program's name for one of `parent`'s. */
export function withSuggestion(parent: Command, text: string): string {
  const [line, typed = ''] = /^error: unknown command '(\w+)'/.exec(text) ?? [];
  const candidates = Object.hasOwn(usualNames, typed) ? usualNames[typed] : [];
  const meant = candidates?.find((name) => parent.commands.some((command) => command.name() === name));
  return meant === undefined ? text : `${line}\n(Did you mean ${meant}?)\n`;
}
