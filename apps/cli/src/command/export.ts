import { extname } from 'node:path';
import { type FileWrite, isStandardOutput, writeWholeFile } from '@flotilla/runtime';
import type { KeyReads } from '../cluster-connection.ts';
import type { TypedOption } from '../collection/entry-options.ts';
import { withPastKeys } from '../collection/past-access.ts';
import { checkSelection, type Selection, selectedPages } from '../collection/query/selection.ts';
import { warnOfUnfinished } from '../collection/unfinished-restores.ts';
import { type Command, type CommandContext, CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { DocumentTable } from '../load/document-table.ts';
import { withExpiryField } from '../load/expiry-field.ts';
import { objectText } from '../load/json-members.ts';
import { counted } from '../load/progress.ts';
import { storedDocument } from '../load/stored-document.ts';
import { tableHeading, tableRow } from '../load/table-writer.ts';
import type { StoredEntry } from '../stored-entry.ts';
import { withKeysToRead } from '../with-keys.ts';
import { refuseEmptyExport } from './empty-export.ts';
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
  /** Takes an export without records for no mistake. */
  readonly allowEmpty?: boolean | undefined;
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
    const writeAll = (reads: KeyReads, layout: Layout): Promise<number> =>
      writePages(write, pagesOf(reads), layout, async () => {
        if (args.allowEmpty !== true) await refuseEmptyExport(args, reads, context.interrupt);
      });
    if (format === 'json' || format === 'ndjson') return writeAll(keys, jsonLayout(format, key, jsonLine));
    const separator = separators[format];
    if (name === undefined) return writeAll(keys, pairTableLayout(separator, false));
    // A collection is read twice, first for the table's columns, and both scans have to see the same entries.
    return withPastKeys(context, data, { name, at }, async (snapshot) => {
      const pages = pagesOf(snapshot);
      if (key !== undefined) return writeAll(snapshot, await documentTableLayout(pages, separator, key));
      return writeAll(snapshot, pairTableLayout(separator, await hasExpiries(pages)));
    });
  });
}

type Pages = () => Promise<AsyncIterable<readonly StoredEntry[]>>;

/** The text of a file. */
interface Layout {
  readonly beginning: string;
  readonly lineOf: (entry: StoredEntry, isFirst: boolean) => string;
  readonly end?: string;
}

const separators = { csv: ',', tsv: '\t' } as const;

/** Writes nothing before it has a record, or `checkEmpty` has resolved. */
async function writePages(
  write: FileWrite,
  pages: Pages,
  { beginning, lineOf, end }: Layout,
  checkEmpty: () => Promise<void>,
): Promise<number> {
  let count = 0;
  for await (const page of await pages()) {
    if (count === 0 && page.length > 0) await write(beginning);
    await write(Buffer.concat(page.map((pair, position) => Buffer.from(lineOf(pair, count + position === 0)))));
    count += page.length;
  }
  if (count === 0) await checkEmpty().then(() => write(beginning));
  if (end !== undefined) await write(end);
  return count;
}

function jsonLayout(format: 'json' | 'ndjson', keyName: string | undefined, jsonLine: JsonLine): Layout {
  const json = (entry: StoredEntry): string =>
    keyName === undefined
      ? withExpiryField(jsonLine(entry.key, entry.value), entry.expiresAt)
      : objectText(storedDocument(entry, keyName));
  if (format === 'ndjson') return { beginning: '', lineOf: (entry) => `${json(entry)}\n` };
  return { beginning: '[', lineOf: (entry, isFirst) => `${isFirst ? '' : ','}\n  ${json(entry)}`, end: '\n]\n' };
}

function pairTableLayout(separator: ',' | '\t', withExpiries: boolean): Layout {
  return {
    beginning: tableHeading(separator, withExpiries),
    lineOf: (entry) => tableRow(entry, separator, withExpiries),
  };
}

async function hasExpiries(pages: Pages): Promise<boolean> {
  for await (const page of await pages()) if (page.some(({ expiresAt }) => expiresAt !== undefined)) return true;
  return false;
}

async function documentTableLayout(pages: Pages, separator: ',' | '\t', keyName: string): Promise<Layout> {
  const table = new DocumentTable(keyName, separator);
  for await (const page of await pages()) for (const pair of page) table.survey(storedDocument(pair, keyName));
  return { beginning: table.heading, lineOf: (pair) => table.row(storedDocument(pair, keyName)) };
}
