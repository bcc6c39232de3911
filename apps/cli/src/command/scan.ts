import { asBuffer } from '@flotilla/protocol';
import type { TypedOption } from '../collection/entry-options.ts';
import { refuseWithoutCollection } from '../collection/entry-texts.ts';
import type { ListingOptions } from '../collection/query/query-options.ts';
import {
  checkSelection,
  keyRangeOf,
  type ScanOrder,
  type Selection,
  selectedPages,
} from '../collection/query/selection.ts';
import { type StructuredDisplay, structuredDisplay, withStructured } from '../collection/structured-display.ts';
import type { Command, CommandContext } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { withExpiryField } from '../load/expiry-field.ts';
import { counted } from '../load/progress.ts';
import type { StoredEntry } from '../stored-entry.ts';
import { type TerminalKey, terminalKeys } from '../terminal-key.ts';
import { type EncodingOptions, encodingOf } from '../text-argument.ts';
import { type TextEncoding, textFromBytes } from '../text-encoding.ts';
import { escapeTsvField } from '../tsv-field.ts';
import { withKeysToRead } from '../with-keys.ts';
import { type JsonLine, jsonLines } from './json-lines.ts';

/** Arguments of `scan`. */
export interface ScanArguments extends Selection, ScanOrder, ListingOptions, TypedOption {
  readonly keysOnly?: boolean | undefined;
}

/**
 * `scan [START] [END]`: prints pairs in key order, START included and END excluded, page after page: as TSV, or with
 * `--json` as NDJSON; `load` reads both. Each page is consistent in itself; only the scan of a collection is one snapshot.
 */
export const scan: Command<ScanArguments> = async (context, args) => {
  checkSelection(args);
  refuseWithoutCollection(args, ['orderBy', 'offset', 'total']);
  return withKeysToRead(context, args, async (keys) => {
    if ((args.orderBy ?? args.offset ?? args.total) === undefined) {
      await printPages(context, args, await selectedPages(context, args, keys));
      return exitCode.ok;
    }
    const range = { ...(await keyRangeOf(context, args, keys)), reverse: args.reverse };
    const { pages, total } = await (await import('../collection/query/query.ts')).listedPages(keys, args, range);
    await printPages(context, args, pages);
    if (total !== undefined)
      context.terminal.writeError(`${context.options.json ? JSON.stringify({ total }) : `total: ${total}`}\n`);
    return exitCode.ok;
  });
};

/** Prints pairs as `scan` does, and resolves with their number. */
export async function printPages(
  context: CommandContext,
  args: Pick<ScanArguments, 'in' | 'keysOnly' | 'typed'> & EncodingOptions,
  pages: AsyncIterable<readonly StoredEntry[]>,
): Promise<number> {
  const encoding = encodingOf(args);
  const display = await structuredDisplay(args);
  const jsonLine = context.options.json || args.typed === true ? await jsonLines(args) : undefined;
  const forPeople =
    context.terminal.isOutputTty && encoding === 'utf8' ? await terminalKeys(args.in !== undefined) : undefined;
  let hasShownStructured = false;
  const show: StructuredDisplay = (value) => {
    const text = args.keysOnly === true || args.typed === true || encoding !== 'utf8' ? undefined : display(value);
    hasShownStructured ||= text !== undefined;
    return text;
  };
  let printed = 0;
  for await (const page of pages) {
    await context.terminal.write(render(page, context, args, encoding, { show, forPeople, jsonLine }));
    printed += page.length;
  }
  if (hasShownStructured && !context.options.json && !context.terminal.isOutputTty) {
    context.terminal.writeError('structured values are shown as text; to load them again, scan with --json\n');
  }
  if (context.terminal.isOutputTty && context.terminal.isErrorTty) {
    context.terminal.writeError(`${context.terminal.style('error', 'dim', counted(printed, 'record'))}\n`);
  }
  return printed;
}

/** How the parts of an entry are printed. */
interface Forms {
  readonly show: StructuredDisplay;
  readonly forPeople: TerminalKey | undefined;
  readonly jsonLine: JsonLine | undefined;
}

function render(
  page: readonly StoredEntry[],
  { terminal }: CommandContext,
  { keysOnly }: ScanArguments,
  encoding: TextEncoding,
  { forPeople, jsonLine, show }: Forms,
): Uint8Array {
  const pieces: Uint8Array[] = [];
  const field = (bytes: Uint8Array): Uint8Array =>
    encoding === 'utf8' ? escapeTsvField(bytes) : Buffer.from(textFromBytes(bytes, encoding));
  for (const { expiresAt, key, value } of page) {
    const structured = show(value);
    if (jsonLine !== undefined) {
      const line = keysOnly === true ? jsonLine(key, undefined) : withExpiryField(jsonLine(key, value), expiresAt);
      pieces.push(Buffer.from(withStructured(line, structured)));
    } else {
      const keyField = field(key);
      const isForPeople = terminal.isOutputTty;
      pieces.push(
        isForPeople ? Buffer.from(terminal.style('output', 'cyan', forPeople?.(key) ?? asText(keyField))) : keyField,
      );
      if (keysOnly !== true) pieces.push(tab, field(structured === undefined ? value : Buffer.from(structured)));
    }
    pieces.push(lineEnd);
  }
  return Buffer.concat(pieces);
}

const tab = Buffer.from('\t');
const lineEnd = Buffer.from('\n');

function asText(bytes: Uint8Array): string {
  return asBuffer(bytes).toString('utf8');
}
