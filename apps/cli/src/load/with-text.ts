import { untilAborted } from '@flotilla/runtime';
import { type CommandContext, CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { describeFailure } from '../failure.ts';
import { fileInput, type LoadInput, streamInput } from './load-input.ts';
import { openText, type TextInput } from './text-input.ts';

/** The text that a command reads. */
export interface TextArguments {
  /** Path of the input, or `-` for standard input. */
  readonly file: string;
  /** How the file is saved; told from its first bytes when absent. */
  readonly charset?: string | undefined;
}

/** Opens a command's input as text, and closes it after `use`. */
export async function withText<Result>(
  context: CommandContext,
  { charset, file }: TextArguments,
  use: (text: TextInput) => Promise<Result>,
): Promise<Result> {
  const input = await openInput(context, file);
  try {
    return await use(await untilAborted(openText(input, charset), context.interrupt));
  } finally {
    await input.close();
  }
}

async function openInput({ terminal, interrupt }: CommandContext, path: string): Promise<LoadInput> {
  if (path === '-') return streamInput('standard input', terminal.input);
  try {
    return await fileInput(path, interrupt);
  } catch (cause) {
    interrupt.throwIfAborted();
    throw new CommandError(`cannot read ${path}: ${describeFailure(cause).message}`, exitCode.usage, { cause });
  }
}
