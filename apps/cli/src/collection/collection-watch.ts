import { type Change, structuredText } from '@flotilla/transaction';
import { jsonPair } from '../command/json-pair.ts';
import { type Command, CommandError, withConnection } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { type TerminalKey, terminalKeys } from '../terminal-key.ts';
import { bytesFromArgument, type EncodingOptions, encodingOf, keyFromArgument } from '../text-argument.ts';
import { type TextEncoding, textFromBytes } from '../text-encoding.ts';
import { escapeTsvField } from '../tsv-field.ts';
import { byteCollection } from './byte-collection.ts';

/** Arguments of `watch`. */
export interface WatchArguments extends EncodingOptions {
  /** The name of the collection. */
  readonly in: string;
  readonly key?: string | undefined;
  readonly prefix?: string | undefined;
  /** The version behind which the watch resumes. */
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
  const range =
    key === undefined
      ? { prefix: bytesFromArgument('--prefix', prefix ?? '', encoding) }
      : { key: keyFromArgument(key, encoding) };
  const forPeople = terminal.isOutputTty && encoding === 'utf8' ? await terminalKeys(true) : undefined;
  return withConnection(context, async (connection) => {
    const collection = byteCollection(await connection.transactions(), args.in);
    for await (const change of collection.watch(range, { after, initial, signal: interrupt })) {
      await terminal.write(options.json ? jsonLine(change, encoding) : tsvLine(change, encoding, forPeople));
    }
    return exitCode.interrupted;
  });
};

function jsonLine(change: ByteChange, encoding: TextEncoding): string {
  const { type, version } = change;
  const [key, value] = fieldsOf(change);
  const pair = key === undefined ? {} : (JSON.parse(jsonPair(key, value, encoding)) as object);
  return `${JSON.stringify({ type, version, ...pair, structured: value && structuredText(value) })}\n`;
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
