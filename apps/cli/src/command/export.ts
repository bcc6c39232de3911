import { extname } from 'node:path';
import type { Pair } from '@flotilla/client';
import { prefixEnd } from '@flotilla/region';
import { type FileWrite, isStandardOutput, writeWholeFile } from '@flotilla/runtime';
import type { ReadPlace } from '../collection/collection-option.ts';
import { warnOfUnfinished } from '../collection/unfinished-restores.ts';
import type { Command, CommandContext } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { counted } from '../load/progress.ts';
import { tableHeading, tableRow } from '../load/table-writer.ts';
import { withKeysToRead } from '../with-keys.ts';
import { jsonPair } from './json-pair.ts';

/** The formats that `export` writes. */
export type ExportFormat = 'csv' | 'tsv' | 'ndjson' | 'json';

/** Arguments of `export`. */
export interface ExportArguments extends ReadPlace {
  /** Path of the file, or `-` for standard output. */
  readonly file: string;
  /** Told from the file's name when absent; CSV where that tells nothing. */
  readonly format?: ExportFormat | undefined;
  readonly prefix?: string | undefined;
}

/**
 * `export FILE`: writes pairs in key order as a file that `load` reads back byte for byte. The file appears under its name once it is
 * whole.
 */
export const exportPairs: Command<ExportArguments> = async (context, args) => {
  const { terminal } = context;
  const format = args.format ?? formatOf(args.file);
  if (isStandardOutput(args.file)) {
    await exportTo((chunk) => terminal.write(chunk), context, format, args);
    return exitCode.ok;
  }
  const count = await writeWholeFile(args.file, (write) => exportTo(write, context, format, args));
  terminal.writeError(`wrote ${counted(count, 'record')} to ${args.file}\n`);
  return exitCode.ok;
};

function formatOf(path: string): ExportFormat {
  const name = extname(path).toLowerCase();
  if (name === '.ndjson' || name === '.jsonl') return 'ndjson';
  if (name === '.json') return 'json';
  return name === '.tsv' || name === '.tab' ? 'tsv' : 'csv';
}

async function exportTo(
  write: FileWrite,
  context: CommandContext,
  format: ExportFormat,
  args: ExportArguments,
): Promise<number> {
  const prefix = Buffer.from(args.prefix ?? '');
  const range = { start: prefix, end: prefixEnd(prefix) };
  return withKeysToRead(context, args, async (keys, data) => {
    if (args.in !== undefined && args.at === undefined)
      await warnOfUnfinished(context, await data.transactions(), [args.in]);
    let count = 0;
    await write({ csv: tableHeading(','), tsv: tableHeading('\t'), ndjson: '', json: '[' }[format]);
    for await (const page of keys.scanPages(range, undefined, context.interrupt)) {
      const lines = page.map((pair, position) => lineOf(pair, format, count + position === 0));
      await write(Buffer.concat(lines));
      count += page.length;
    }
    if (format === 'json') await write('\n]\n');
    return count;
  });
}

function lineOf({ key, value }: Pair, format: ExportFormat, isFirst: boolean): Buffer {
  if (format === 'ndjson') return Buffer.from(`${jsonPair(key, value, 'utf8')}\n`);
  if (format === 'json') return Buffer.from(`${isFirst ? '' : ','}\n  ${jsonPair(key, value, 'utf8')}`);
  return Buffer.from(tableRow(key, value, format === 'csv' ? ',' : '\t'));
}
