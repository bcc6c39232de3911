import { hasCode } from '@flotilla/runtime';
import type { CollectionSize } from '@flotilla/transaction';
import { unfinishedRestoresName } from '@flotilla/transaction';
import type { DataAccess } from '../cluster-connection.ts';
import type { Command, CommandContext } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { sizeText } from '../size-text.ts';
import type { Terminal } from '../terminal.ts';
import { TextTable } from '../text-table.ts';
import { escapeTsvField } from '../tsv-field.ts';
import { withDataToRead } from '../with-keys.ts';
import { warnOfUnfinished } from './unfinished-restores.ts';

interface Listing {
  readonly collections: readonly string[];
  /** `undefined` if they were not asked for. */
  readonly sizes: readonly CollectionSize[] | undefined;
}

/** Estimates go by blocks and samples of some kibibytes. */
const leastShownBytes = 16 * 1024;

/** `collection list`: a table with sizes for people, and for a pipe the names of the collections that hold keys, one a line. */
export const collectionList: Command<{ readonly sizes?: boolean }> = async (context, input) => {
  const { options, terminal } = context;
  const isTable = !options.json && (input.sizes === true || terminal.isOutputTty);
  const listing = await withDataToRead(context, 'collections', (data) => list(context, data, isTable || options.json));
  const { collections, sizes } = listing;
  const note = (text: string): void => terminal.writeError(`${terminal.style('error', 'dim', text)}\n`);
  if (options.json) {
    await terminal.write(`${JSON.stringify({ collections, sizes })}\n`);
  } else if (collections.length + (sizes?.length ?? 0) === 0) {
    if (terminal.isErrorTty) note('no collection holds keys');
  } else if (isTable) {
    for (const page of tableOf(listing, terminal).pages()) await terminal.write(page);
    note('sizes are estimates for one replica, with old versions');
  } else {
    for (const name of collections) await terminal.write(`${escaped(name)}\n`);
  }
  return exitCode.ok;
};

async function list(context: CommandContext, data: DataAccess, wantsSizes: boolean): Promise<Listing> {
  const limits = { signal: context.interrupt, timeoutMs: context.options.timeoutMs };
  const client = await data.transactions();
  const readSizes = async () => (await import('@flotilla/transaction')).collectionSizes(client, limits);
  let collections: readonly string[];
  try {
    collections = await client.collections(limits);
  } catch (error) {
    // Only a user who may read all collections can list their keys. The stores tell the others of their own.
    if (!hasCode(error, 'rejected')) throw error;
    const sizes = await readSizes();
    return { collections: sizes.flatMap(({ collection, kind }) => (kind === 'index' ? [] : collection)), sizes };
  }
  if (collections.includes(unfinishedRestoresName)) await warnOfUnfinished(context, client, collections);
  return { collections, sizes: wantsSizes ? await readSizes() : undefined };
}

function tableOf({ sizes }: Listing, terminal: Terminal): TextTable {
  const table = new TextTable(terminal, ['name', 'kind', 'size'], { freeText: ['name'] });
  for (const { approximateBytes: bytes, collection, index = '(dropped)', kind } of sizes ?? []) {
    const size = bytes < leastShownBytes ? '< 16 KiB' : `~${sizeText(bytes)}`;
    table.push(escaped(collection), kind === 'index' ? `index ${escaped(index)}` : kind, size);
  }
  return table;
}

function escaped(name: string): string {
  return Buffer.from(escapeTsvField(Buffer.from(name))).toString();
}
