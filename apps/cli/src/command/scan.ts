import type { Pair } from '@flotilla/client';
import { asBuffer } from '@flotilla/protocol';
import { prefixEnd } from '@flotilla/region';
import type { KeyRange } from '../cluster-connection.ts';
import type { ReadPlace } from '../collection/collection-option.ts';
import { type StructuredDisplay, structuredDisplay, withStructured } from '../collection/structured-display.ts';
import { type Command, type CommandContext, CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { counted } from '../load/progress.ts';
import { type TerminalKey, terminalKeys } from '../terminal-key.ts';
import { bytesFromArgument, type EncodingOptions, encodingOf } from '../text-argument.ts';
import { type TextEncoding, textFromBytes } from '../text-encoding.ts';
import { escapeTsvField } from '../tsv-field.ts';
import { withKeysToRead } from '../with-keys.ts';
import { jsonPair } from './json-pair.ts';

/** Arguments of `scan`. */
export interface ScanArguments extends EncodingOptions, ReadPlace {
  readonly start?: string | undefined;
  readonly end?: string | undefined;
  readonly prefix?: string | undefined;
  /** The most pairs; no limit when absent. */
  readonly limit?: number | undefined;
  readonly reverse?: boolean | undefined;
  readonly keysOnly?: boolean | undefined;
}

/**
 * `scan [START] [END]`: prints pairs in key order, START included and END excluded, page after page: as TSV, or with
 * `--json` as NDJSON; `load` reads both. Each page is consistent in itself; only the scan of a collection is one snapshot.
 */
export const scan: Command<ScanArguments> = async (context, args) => {
  const encoding = encodingOf(args);
  const range = { ...rangeOf(args, encoding), reverse: args.reverse };
  return withKeysToRead(context, args, async (keys) => {
    await printPages(context, args, keys.scanPages(range, args.limit, context.interrupt));
    return exitCode.ok;
  });
};

/** Prints pairs as `scan` does, and resolves with their number. */
export async function printPages(
  context: CommandContext,
  args: Pick<ScanArguments, 'in' | 'keysOnly'> & EncodingOptions,
  pages: AsyncIterable<readonly Pair[]>,
): Promise<number> {
  const encoding = encodingOf(args);
  const display = await structuredDisplay(args);
  const forPeople =
    context.terminal.isOutputTty && encoding === 'utf8' ? await terminalKeys(args.in !== undefined) : undefined;
  let hasShownStructured = false;
  const show: StructuredDisplay = (value) => {
    const text = args.keysOnly === true || encoding !== 'utf8' ? undefined : display(value);
    hasShownStructured ||= text !== undefined;
    return text;
  };
  let printed = 0;
  for await (const page of pages) {
    await context.terminal.write(render(page, context, args, encoding, show, forPeople));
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

function rangeOf(args: ScanArguments, encoding: TextEncoding): KeyRange {
  if (args.prefix !== undefined) {
    if (args.start !== undefined) throw new CommandError('--prefix and START exclude each other', exitCode.usage);
    const prefix = bytesFromArgument('--prefix', args.prefix, encoding);
    return { start: prefix, end: prefixEnd(prefix) };
  }
  const start = bytesFromArgument('START', args.start ?? '', encoding);
  const end = bytesFromArgument('END', args.end ?? '', encoding);
  if (end.length > 0 && Buffer.compare(start, end) > 0) {
    throw new CommandError('START comes after END; nothing can lie between them', exitCode.usage);
  }
  return { start, end };
}

function render(
  page: readonly Pair[],
  { terminal, options }: CommandContext,
  { keysOnly }: ScanArguments,
  encoding: TextEncoding,
  show: StructuredDisplay,
  forPeople: TerminalKey | undefined,
): Uint8Array {
  const pieces: Uint8Array[] = [];
  const field = (bytes: Uint8Array): Uint8Array =>
    encoding === 'utf8' ? escapeTsvField(bytes) : Buffer.from(textFromBytes(bytes, encoding));
  for (const { key, value } of page) {
    const structured = show(value);
    if (options.json) {
      pieces.push(
        Buffer.from(withStructured(jsonPair(key, keysOnly === true ? undefined : value, encoding), structured)),
      );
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
