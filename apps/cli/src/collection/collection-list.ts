import type { Command } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { escapeTsvField } from '../tsv-field.ts';
import { withDataToRead } from '../with-keys.ts';
import { unfinishedName, warnOfUnfinished } from './unfinished-restores.ts';

/** `collection list`: the names of the collections that hold keys, one a line. */
export const collectionList: Command<unknown> = async (context) => {
  const { interrupt, options, terminal } = context;
  const collections = await withDataToRead(context, 'collections', async (data) => {
    const client = await data.transactions();
    const names = await client.collections({ signal: interrupt, timeoutMs: options.timeoutMs });
    if (names.includes(unfinishedName)) await warnOfUnfinished(context, client, names);
    return names;
  });
  const lines = options.json
    ? [JSON.stringify({ collections })]
    : collections.map((name) => Buffer.from(escapeTsvField(Buffer.from(name))).toString());
  for (const line of lines) await terminal.write(`${line}\n`);
  if (lines.length === 0 && terminal.isErrorTty) {
    terminal.writeError(`${terminal.style('error', 'dim', 'no collection holds keys')}\n`);
  }
  return exitCode.ok;
};
