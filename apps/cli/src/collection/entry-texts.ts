import { prefixEnd } from '@flotilla/region';
import type { KeyReads } from '../cluster-connection.ts';
import { type CommandContext, CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import type { InCollection } from './collection-option.ts';
import type { EntryTexts, TextOptions } from './entry-meaning.ts';

const asGiven: EntryTexts = {
  key: async (given) => given,
  bound: async (given) => given,
  prefix: async (start) => ({ start, end: prefixEnd(start) }),
  value: async (_key, given) => given,
  expected: async (given) => given,
};

/** Only collections have tuples and structured values, so that a command on raw keys does not load their formats. */
export async function entryTexts(context: CommandContext, args: TextOptions, keys: KeyReads): Promise<EntryTexts> {
  if (args.in !== undefined) {
    return new (await import('./collection-texts.ts')).CollectionTexts(context, args, keys);
  }
  refuseWithoutCollection(args, ['keys', 'values']);
  return asGiven;
}

/** @throws {CommandError} if one of these options is given without `--in`. */
export function refuseWithoutCollection<Args extends InCollection>(
  args: Args,
  options: readonly (keyof Args & string)[],
): void {
  const given = args.in === undefined ? options.find((name) => args[name] !== undefined) : undefined;
  if (given === undefined) return;
  const flag = given.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
  throw new CommandError(`--${flag} needs a collection`, exitCode.usage, { hint: 'name one with --in' });
}
