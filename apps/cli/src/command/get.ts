import type { ReadPlace } from '../collection/collection-option.ts';
import type { TextOptions } from '../collection/entry-meaning.ts';
import type { TypedOption } from '../collection/entry-options.ts';
import { entryTexts } from '../collection/entry-texts.ts';
import { structuredDisplay, withStructured } from '../collection/structured-display.ts';
import type { Command } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { encodingOf, keyFromArgument } from '../text-argument.ts';
import { textFromBytes } from '../text-encoding.ts';
import { withKeysToRead } from '../with-keys.ts';
import { jsonLines } from './json-lines.ts';

/**
 * `get KEY`: prints the value as it is stored, and nothing else; on a terminal a line end follows. An absent key prints
 * nothing on standard output and exits with 1. If a collection or the transactions have that key,
 * standard error says so. A collection's structured value is printed as Node prints it.
 */
export const get: Command<{ readonly key: string } & TextOptions & TypedOption & ReadPlace> = async (context, args) => {
  const { terminal, options } = context;
  const encoding = encodingOf(args);
  const jsonLine = await jsonLines(args);
  let key = keyFromArgument(args.key, args);
  const value = await withKeysToRead(context, args, async (keys, connection) => {
    key = await (await entryTexts(context, args, keys)).key(key, 'read');
    const found = await keys.get(key, context.interrupt);
    if (found !== undefined) return found;
    const note = (text: string): void => terminal.writeError(`${terminal.style('error', 'dim', text)}\n`);
    if (terminal.isErrorTty) note('not found');
    // A person may have misspelt a collection's name; a script is spared the search.
    if (args.in === undefined || terminal.isErrorTty) {
      const { hintsAboutKey } = await import('../collection/key-elsewhere.ts');
      for (const hint of await hintsAboutKey(context, connection, key)) note(hint);
    }
    return undefined;
  });
  if (value === undefined) return exitCode.notFound;
  if (args.typed === true) {
    await terminal.write(`${jsonLine(key, value)}\n`);
    return exitCode.ok;
  }
  const structured = (await structuredDisplay(args))(value, options.json ? undefined : 80);
  if (options.json) await terminal.write(`${withStructured(jsonLine(key, value), structured)}\n`);
  else if (encoding !== 'utf8') await terminal.write(`${textFromBytes(value, encoding)}\n`);
  else if (structured !== undefined) await terminal.write(`${structured}\n`);
  else {
    await terminal.write(value);
    if (terminal.isOutputTty) await terminal.write('\n');
  }
  return exitCode.ok;
};
