import { untilAborted } from '@flotilla/runtime';
import type { CollectionCalls, TransactionBody } from '@flotilla/transaction';
import { byteCollection } from '../collection/byte-collection.ts';
import type { EntryTexts, TextOptions } from '../collection/entry-meaning.ts';
import { entryTexts } from '../collection/entry-texts.ts';
import { structuredDisplay } from '../collection/structured-display.ts';
import { jsonLines } from '../command/json-lines.ts';
import { type Command, type CommandContext, CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { type TextArguments, withText } from '../load/with-text.ts';
import { terminalKeys } from '../terminal-key.ts';
import { encodingOf } from '../text-argument.ts';
import { type TextEncoding, textFromBytes } from '../text-encoding.ts';
import { escapeTsvField } from '../tsv-field.ts';
import { withKeys, withKeysToWrite } from '../with-keys.ts';
import type { TransactionOperation } from './operation-line.ts';
import { readOperations } from './read-operations.ts';

/** Where the operations come from, and whose keys they name. */
export type TxnArguments = TextArguments & TextOptions;

/** The calls that the operations make, on transactional keys or on a collection. */
interface TransactionKeys {
  put(key: Uint8Array, value: Uint8Array): void;
  delete(key: Uint8Array): void;
  get(key: Uint8Array): Promise<Uint8Array | undefined>;
  getForUpdate(key: Uint8Array): Promise<Uint8Array | undefined>;
}

/** The result of a `get`: the value, if the key has one. */
interface Found {
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
}

/** `txn [FILE]`: reads operations, one a line, and applies all of them at once or none. */
export const txn: Command<TxnArguments> = async (context, args) => {
  const { interrupt, terminal } = context;
  const encoding = encodingOf(args);
  if (args.file === '-' && terminal.isErrorTty && terminal.isInputTty) {
    terminal.writeError(
      'put KEY VALUE, delete KEY, get KEY, expect KEY [VALUE]\nCtrl-D applies all of them, Ctrl-C none\n',
    );
  }
  const given = await withText(context, args, (text) => untilAborted(readOperations(text, encoding), interrupt));
  const changes = given.filter(({ type }) => type === 'put' || type === 'delete').length;
  return (changes === 0 ? withKeys : withKeysToWrite)(context, args, async (stored, connection) => {
    const texts = await entryTexts(context, args, stored);
    const operations: TransactionOperation[] = [];
    for (const operation of given) operations.push(await meant(texts, operation));
    const transactions = await connection.transactions();
    const apply = async (tx: TransactionBody<Uint8Array> & CollectionCalls): Promise<readonly Found[]> => {
      const keys = args.in === undefined ? tx : tx.in(byteCollection(transactions, args.in));
      const found: Found[] = [];
      for (const operation of operations) await applyOne(keys, operation, found, encoding);
      return found;
    };
    const found = await transactions.transaction(apply, { signal: interrupt });
    const lineOf = await resultLines(context, args);
    for (const result of found) await terminal.write(`${lineOf(result)}\n`);
    const count = `${changes} change${changes === 1 ? '' : 's'}`;
    if (terminal.isErrorTty) terminal.writeError(`${terminal.style('error', 'green', 'ok')}: ${count}\n`);
    return exitCode.ok;
  });
};

/** The operation with the key and the value that its words stand for. */
async function meant(texts: EntryTexts, operation: TransactionOperation): Promise<TransactionOperation> {
  const { type } = operation;
  const key = await texts.key(operation.key, type === 'put' ? 'write' : type === 'delete' ? type : 'read');
  if (type === 'put') return { type, key, value: await texts.value(key, operation.value) };
  if (type === 'expect') return { type, key, value: operation.value && (await texts.expected(operation.value)) };
  return { type, key };
}

async function applyOne(
  tx: TransactionKeys,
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
  const state = value === undefined ? 'is absent' : wanted === undefined ? 'exists' : 'has another value';
  const name = JSON.stringify(textFromBytes(key, encoding));
  throw new CommandError(
    `nothing was changed: the expectation of ${name} failed, since the key ${state}`,
    exitCode.notDone,
  );
}

/** Makes the lines of results, as `scan` prints pairs; a key without a value has none. */
async function resultLines(
  { options, terminal }: CommandContext,
  args: TxnArguments,
): Promise<(found: Found) => string> {
  if (options.json) {
    const jsonLine = await jsonLines(args);
    return ({ key, value }) =>
      value === undefined ? jsonLine(key, undefined).replace(/\}$/, ',"found":false}') : jsonLine(key, value);
  }
  const encoding = encodingOf(args);
  const field = (bytes: Uint8Array): string => {
    return encoding === 'utf8' ? Buffer.from(escapeTsvField(bytes)).toString() : textFromBytes(bytes, encoding);
  };
  const keyText = terminal.isOutputTty && encoding === 'utf8' ? await terminalKeys(args.in !== undefined) : field;
  const display = await structuredDisplay(args);
  return ({ key, value }) => {
    if (value === undefined) return keyText(key);
    const structured = encoding === 'utf8' ? display(value) : undefined;
    return `${keyText(key)}\t${field(structured === undefined ? value : Buffer.from(structured))}`;
  };
}
