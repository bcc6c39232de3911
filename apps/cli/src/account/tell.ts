import type { CommandContext } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';

/** Says what was done: as JSON, or in a sentence. */
export async function tell({ options, terminal }: CommandContext, json: unknown, text: string): Promise<number> {
  await terminal.write(options.json ? `${JSON.stringify(json)}\n` : `${text}\n`);
  return exitCode.ok;
}
