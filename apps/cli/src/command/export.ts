import { extname } from 'node:path';
import type { Pair } from '@flotilla/client';
import { type FileWrite, isStandardOutput, writeWholeFile } from '@flotilla/runtime';
import type { KeyReads } from '../cluster-connection.ts';
import type { TypedOption } from '../collection/entry-options.ts';
import { withPastKeys } from '../collection/past-access.ts';
import { checkSelection, type Selection, selectedPages } from '../collection/query/selection.ts';
import { warnOfUnfinished } from '../collection/unfinished-restores.ts';
import { type Command, type CommandContext, CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { DocumentTable } from '../load/document-table.ts';
import { objectText } from '../load/json-members.ts';
import { counted } from '../load/progress.ts';
import { storedDocument } from '../load/stored-document.ts';
import { tableHeading, tableRow } from '../load/table-writer.ts';
import { withKeysToRead } from '../with-keys.ts';
import { type JsonLine, jsonLines } from './json-lines.ts';

/** The formats that `export` writes. */
export type ExportFormat = 'csv' | 'tsv' | 'ndjson' | 'json';

/** Arguments of `export`. */
export interface ExportArguments extends Selection, TypedOption {
  /** Path of the file, or `-` for standard output. */
  readonly file: string;
  /** Told from the file's name when absent; CSV where that tells nothing, or NDJSON with `typed`. */
  readonly format?: ExportFormat | undefined;
  /** Writes documents instead of pairs, with their keys in this field. */
  readonly key?: string | undefined;
}

/**
 * `export FILE`: writes pairs or documents in key order as a file that `load` reads back. The file appears under its name once it is
 * whole.
 */
export const exportPairs: Command<ExportArguments> = async (context, args) => {
  const { terminal } = context;
  if (args.key !== undefined && args.in === undefined) {
    throw new CommandError('--key writes the documents of a collection', exitCode.usage, {
      hint: 'name one with --in',
    });
  }
  checkSelection(args);
  const format = args.format ?? formatOf(args.file) ?? (args.typed === true ? 'ndjson' : 'csv');
  if (args.typed === true && format !== 'json' && format !== 'ndjson') {
    throw new CommandError(`--typed writes JSON or NDJSON, and no ${format.toUpperCase()}`, exitCode.usage);
  }
  if (isStandardOutput(args.file)) {
    await exportTo((chunk) => terminal.write(chunk), context, format, args);
    return exitCode.ok;
  }
  const count = await writeWholeFile(args.file, (write) => exportTo(write, context, format, args));
  terminal.writeError(`wrote ${counted(count, 'record')} to ${args.file}\n`);
  return exitCode.ok;
};

function formatOf(path: string): ExportFormat | undefined {
  const name = extname(path).toLowerCase();
  if (name === '.ndjson' || name === '.jsonl') return 'ndjson';
  if (name === '.json') return 'json';
  if (name === '.csv') return 'csv';
  return name === '.tsv' || name === '.tab' ? 'tsv' : undefined;
}

async function exportTo(
  write: FileWrite,
  context: CommandContext,
  format: ExportFormat,
  args: ExportArguments,
): Promise<number> {
  const jsonLine = await jsonLines(args);
  return withKeysToRead(context, args, async (keys, data) => {
    if (args.in !== undefined && args.at === undefined)
      await warnOfUnfinished(context, await data.transactions(), [args.in]);
    const pagesOf = (reads: KeyReads) => () => selectedPages(context, args, reads);
    const { key, in: name, at } = args;
    if (format === 'json' || format === 'ndjson' || key === undefined || name === undefined) {
      return writePages(write, pagesOf(keys), layoutOf(format, key, jsonLine));
    }
    // A table is read twice, first for its columns, and both scans have to see the same documents.
    return withPastKeys(context, data, { name, at }, async (snapshot) => {
      const pages = pagesOf(snapshot);
      return writePages(write, pages, await documentTableLayout(pages, separators[format], key));
    });
  });
}

type Pages = () => Promise<AsyncIterable<readonly Pair[]>>;

/** The text of a file. */
interface Layout {
  readonly beginning: string;
  readonly lineOf: (pair: Pair, isFirst: boolean) => string;
  readonly end?: string;
}

const separators = { csv: ',', tsv: '\t' } as const;

async function writePages(write: FileWrite, pages: Pages, { beginning, lineOf, end }: Layout): Promise<number> {
  let count = 0;
  const all = await pages();
  await write(beginning);
  for await (const page of all) {
    await write(Buffer.concat(page.map((pair, position) => Buffer.from(lineOf(pair, count + position === 0)))));
    count += page.length;
  }
  if (end !== undefined) await write(end);
  return count;
}

function layoutOf(format: ExportFormat, keyName: string | undefined, jsonLine: JsonLine): Layout {
  const json = (pair: Pair): string =>
    keyName === undefined ? jsonLine(pair.key, pair.value) : objectText(storedDocument(pair, keyName));
  if (format === 'ndjson') return { beginning: '', lineOf: (pair) => `${json(pair)}\n` };
  if (format === 'json')
    return { beginning: '[', lineOf: (pair, isFirst) => `${isFirst ? '' : ','}\n  ${json(pair)}`, end: '\n]\n' };
  const separator = separators[format];
  return { beginning: tableHeading(separator), lineOf: ({ key, value }) => tableRow(key, value, separator) };
}

async function documentTableLayout(pages: Pages, separator: ',' | '\t', keyName: string): Promise<Layout> {
  const table = new DocumentTable(keyName, separator);
  for await (const page of await pages()) for (const pair of page) table.survey(storedDocument(pair, keyName));
  return { beginning: table.heading, lineOf: (pair) => table.row(storedDocument(pair, keyName)) };
}
