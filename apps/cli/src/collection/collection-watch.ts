import { type Change, structuredText } from '@flotilla/transaction';
import { type JsonLine, jsonLines } from '../command/json-lines.ts';
import { type Command, CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { type TerminalKey, terminalKeys } from '../terminal-key.ts';
import { bytesFromArgument, type EncodingOptions, encodingOf, keyFromArgument } from '../text-argument.ts';
import { type TextEncoding, textFromBytes } from '../text-encoding.ts';
import { escapeTsvField } from '../tsv-field.ts';
import { withKeys } from '../with-keys.ts';
import { byteCollection } from './byte-collection.ts';
import { boundsOf } from './collection-access.ts';
import type { KindOptions, TypedOption } from './entry-options.ts';
import { entryTexts } from './entry-texts.ts';
import { withStructured } from './structured-display.ts';

/** Arguments of `watch`. */
export interface WatchArguments extends EncodingOptions, KindOptions, TypedOption {
  /** The name of the collection. */
  readonly in: string;
  readonly key?: string | undefined;
  readonly prefix?: string | undefined;
  /** The version or the cursor behind which the watch resumes. */
  readonly after?: string | undefined;
  /** First prints the present keys. */
  readonly initial?: boolean | undefined;
}

type ByteChange = Change<Uint8Array, Uint8Array>;

/** `watch --in NAME [KEY]`: prints a line for each change until Ctrl-C. It outlasts any time in which the cluster is unavailable. */
export const watchCollection: Command<WatchArguments> = async (context, args) => {
  const { interrupt, options, terminal } = context;
  const { after, initial, key, prefix } = args;
  if (key !== undefined && prefix !== undefined) {
    throw new CommandError('KEY and --prefix exclude each other', exitCode.usage);
  }
  const encoding = encodingOf(args);
  const given = key === undefined ? bytesFromArgument('--prefix', prefix ?? '', encoding) : keyFromArgument(key, args);
  const entryLine = options.json || args.typed === true ? await jsonLines(args) : undefined;
  const forPeople = terminal.isOutputTty && encoding === 'utf8' ? await terminalKeys(true) : undefined;
  return withKeys(context, args, async (keys, connection) => {
    const texts = await entryTexts(context, args, keys);
    const range =
      key === undefined ? boundsOf(await texts.prefix(given, 'read')) : { key: await texts.key(given, 'read') };
    const collection = byteCollection(await connection.transactions(), args.in);
    for await (const change of collection.watch(range, { after, initial, signal: interrupt })) {
      await terminal.write(entryLine ? jsonLine(change, entryLine, args) : tsvLine(change, encoding, forPeople));
    }
    return exitCode.interrupted;
  });
};

function jsonLine(change: ByteChange, entryLine: JsonLine, { typed }: TypedOption): string {
  const { cursor, type, version } = change;
  const [key, value] = fieldsOf(change);
  const head = JSON.stringify({ type, version, ...(cursor !== version && { cursor }) });
  if (key === undefined) return `${head}\n`;
  const line = withStructured(entryLine(key, value), typed === true ? undefined : value && structuredText(value));
  return `${head.slice(0, -1)},${line.slice(1)}\n`;
}

function tsvLine(change: ByteChange, encoding: TextEncoding, forPeople: TerminalKey | undefined): Uint8Array {
  const structured = change.type === 'put' && encoding === 'utf8' ? structuredText(change.value) : undefined;
  const shown = structured === undefined ? fieldsOf(change) : fieldsOf(change).with(1, Buffer.from(structured));
  const fields = shown.flatMap((bytes, at) => {
    if (at === 0 && forPeople !== undefined) return [Buffer.from(`\t${forPeople(bytes)}`)];
    return [
      Buffer.from('\t'),
      encoding === 'utf8' ? escapeTsvField(bytes) : Buffer.from(textFromBytes(bytes, encoding)),
    ];
  });
  return Buffer.concat([Buffer.from(`${change.type}\t${change.version}`), ...fields, Buffer.from('\n')]);
}

/** The key and then the value of a change, as far as it has them. */
function fieldsOf(change: ByteChange): readonly Uint8Array[] {
  if (change.type === 'put') return [change.key, change.value];
  return 'key' in change ? [change.key] : [];
}
