import { readFile } from 'node:fs/promises';
import { CommandError } from './command-context.ts';
import { exitCode } from './exit-code.ts';
import type { Terminal } from './terminal.ts';

/** A password from the first line of a file, or from the person at the terminal. @throws {CommandError} when there is neither. */
export async function readPassword(
  who: string,
  { file, option }: { readonly file: string | undefined; readonly option: string },
  terminal: Pick<Terminal, 'askSecret'>,
): Promise<string> {
  if (file !== undefined) return firstLine(file);
  const password = await terminal.askSecret(`Password of ${who}: `);
  if (password !== undefined) return password;
  throw new CommandError(`there is no terminal on which to ask for the password of ${who}`, exitCode.usage, {
    hint: `${option} reads it from a file`,
  });
}

async function firstLine(path: string): Promise<string> {
  try {
    return (
      new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(await readFile(path)).split(/\r?\n/, 1)[0] ?? ''
    );
  } catch (cause) {
    throw new CommandError(`cannot read ${path}: ${(cause as Error).message}`, exitCode.usage, { cause });
  }
}
