import { createReadStream } from 'node:fs';
import type { TransactionBody } from '@flotilla/transaction';
import { jsonPair } from '../command/json-pair.ts';
import { type Command, type CommandContext, CommandError, withConnection } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { type EncodingOptions, encodingOf } from '../text-argument.ts';
import { type TextEncoding, textFromBytes, utf8FromBytes } from '../text-encoding.ts';
import { escapeTsvField } from '../tsv-field.ts';
import { parseOperation, type TransactionOperation } from './operation-line.ts';

/** Where the operations come from. */
export interface TxnArguments extends EncodingOptions {
  /** A file; without it, or with `-`, standard input. */
  readonly file?: string | undefined;
}

/** The result of a `get`: the value, if the key has one. */
interface Found {
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
}

/** The input limit, since all operations are held in memory. Larger inputs should use `load`. */
const maxInputBytes = 128 * 1024 * 1024;

/** `txn [FILE]`: reads operations, one a line, and applies all of them at once or none. */
export const txn: Command<TxnArguments> = async (context, args) => {
  const { interrupt, options, terminal } = context;
  const encoding = encodingOf(args);
  const operations = await readOperations(context, args, encoding);
  return withConnection(context, async (connection) => {
    const apply = async (tx: TransactionBody<Uint8Array>): Promise<readonly Found[]> => {
      const found: Found[] = [];
      for (const operation of operations) await applyOne(tx, operation, found, encoding);
      return found;
    };
    const transactions = await connection.transactions();
    const found = await transactions.transaction(apply, { signal: interrupt, timeoutMs: options.timeoutMs });
    for (const { key, value } of found) await terminal.write(`${resultLine(key, value, options.json, encoding)}\n`);
    const changes = operations.filter(({ type }) => type === 'put' || type === 'delete').length;
    if (terminal.isErrorTty) terminal.writeError(`${terminal.style('error', 'green', 'ok')}: ${changes} changes\n`);
    return exitCode.ok;
  });
};

async function applyOne(
  tx: TransactionBody<Uint8Array>,
  operation: TransactionOperation,
  found: Found[],
  encoding: TextEncoding,
): Promise<void> {
  const { key } = operation;
  switch (operation.type) {
    case 'put':
      tx.put(key, operation.value);
      return;
    case 'delete':
      tx.delete(key);
      return;
    case 'get':
      found.push({ key, value: await tx.get(key) });
      return;
    case 'expect':
      // Locked, so that it still holds when the transaction commits.
      checkExpectation(operation, await tx.getForUpdate(key), encoding);
  }
}

/** @throws {CommandError} when a key is not as the transaction needs it. */
function checkExpectation(
  { key, value: wanted }: Extract<TransactionOperation, { type: 'expect' }>,
  value: Uint8Array | undefined,
  encoding: TextEncoding,
): void {
  const isSame = wanted === undefined || value === undefined ? wanted === value : Buffer.compare(wanted, value) === 0;
  if (isSame) return;
  const state = value === undefined ? 'absent' : wanted === undefined ? 'there' : 'another value';
  const name = JSON.stringify(textFromBytes(key, encoding));
  throw new CommandError(`nothing was changed: ${name} is ${state}, against what was expected`, exitCode.notDone);
}

/** As `scan` prints pairs; a key without a value has none. */
function resultLine(key: Uint8Array, value: Uint8Array | undefined, isJson: boolean, encoding: TextEncoding): string {
  if (isJson)
    return value === undefined
      ? jsonPair(key, undefined, encoding).replace(/\}$/, ',"found":false}')
      : jsonPair(key, value, encoding);
  const field = (bytes: Uint8Array): string => {
    return encoding === 'utf8' ? Buffer.from(escapeTsvField(bytes)).toString() : textFromBytes(bytes, encoding);
  };
  return value === undefined ? field(key) : `${field(key)}\t${field(value)}`;
}

/** @throws {CommandError} that names the first line that is no operation; nothing is applied then. */
async function readOperations(
  { terminal }: CommandContext,
  { file = '-' }: TxnArguments,
  encoding: TextEncoding,
): Promise<readonly TransactionOperation[]> {
  if (file === '-' && terminal.isErrorTty && terminal.isInputTty) {
    terminal.writeError(
      'put KEY VALUE, delete KEY, get KEY, expect KEY [VALUE]; Ctrl-D applies all of them, Ctrl-C none\n',
    );
  }
  const text = await readText(file === '-' ? terminal.input : createReadStream(file), file);
  const operations: TransactionOperation[] = [];
  for (const [index, line] of text.split('\n').entries()) {
    const parsed = parseOperation(line, encoding);
    if (parsed.type === 'malformed') {
      throw new CommandError(`line ${index + 1}: ${parsed.reason}; nothing was changed`, exitCode.badData);
    }
    if (parsed.type === 'operation') operations.push(parsed.operation);
  }
  return operations;
}

async function readText(input: AsyncIterable<Uint8Array>, file: string): Promise<string> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  try {
    for await (const chunk of input) {
      chunks.push(chunk);
      length += chunk.length;
      if (length > maxInputBytes) {
        throw new CommandError(
          `the input has more than ${maxInputBytes} bytes; \`load\` writes more`,
          exitCode.badData,
        );
      }
    }
  } catch (cause) {
    if (cause instanceof CommandError) throw cause;
    throw new CommandError(`cannot read ${file}: ${(cause as Error).message}`, exitCode.usage, { cause });
  }
  const text = utf8FromBytes(Buffer.concat(chunks));
  if (text === undefined)
    throw new CommandError('the input is not valid UTF-8; --hex and --base64 write any bytes', exitCode.badData);
  return text;
}
