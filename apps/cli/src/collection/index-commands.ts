import {
  boundOfTexts,
  fieldOfText,
  type IndexCheck,
  type IndexInfo,
  type IndexProgress,
  indexAsJson,
  indexText,
  keyKindOf,
  sampleOf,
  shownEntryKey,
  type TransactionClient,
} from '@flotilla/transaction';
import { printPages } from '../command/scan.ts';
import {
  type Command,
  type CommandContext,
  CommandError,
  printOk,
  printResult,
  withConnection,
} from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { counted, grouped } from '../load/progress.ts';
import { ProgressDisplay } from '../load/progress-display.ts';
import type { EncodingOptions } from '../text-argument.ts';
import { TextTable } from '../text-table.ts';
import { byteCollection } from './byte-collection.ts';
import type { InCollection } from './collection-option.ts';
import type { TypedOption } from './entry-options.ts';
import { type IndexFlags, indexOptionsOf } from './index-options.ts';
import { refuseIfInternal } from './internal-collection.ts';
import { pairPages } from './pair-pages.ts';
import { whereOf } from './query/query.ts';

interface OneIndex {
  /** The name of the collection. */
  readonly in: string;
  readonly name: string;
}

interface LookupArguments extends OneIndex, EncodingOptions, TypedOption {
  readonly where?: readonly string[] | undefined;
  readonly fields: readonly string[];
  readonly start?: readonly string[] | undefined;
  readonly end?: readonly string[] | undefined;
  readonly limit?: number | undefined;
  readonly reverse?: boolean | undefined;
  readonly keysOnly?: boolean | undefined;
}

type Client = TransactionClient<Uint8Array>;
type Limits = { readonly signal: AbortSignal; readonly timeoutMs: number };
type Listed = IndexInfo & { readonly collection: string };

/** `index list`. */
export const listIndexes: Command<InCollection> = async (context, args) => {
  const indexes = await withClient(context, (client, limits) => indexesIn(client, args, limits));
  const table = new TextTable(context.terminal, ['collection', 'index', 'on', 'unique', 'state'], {
    freeText: ['collection', 'index', 'on'],
  });
  for (const index of indexes) {
    const { collection, done, name, needsRebuild, state, unique } = index;
    const progress = done === undefined ? '' : `, ${grouped(done)} read`;
    table.push(
      collection,
      name,
      indexText(index),
      unique ? 'yes' : 'no',
      `${state}${progress}${needsRebuild ? ', not rebuilt yet' : ''}`,
    );
    warn(context, index.warnings);
  }
  const json = { indexes: indexes.map(indexAsJson) };
  return printResult(context, json, indexes.length === 0 ? 'no indexes\n' : table.toString());
};

/** `index create NAME`. */
export const createIndex: Command<OneIndex & IndexFlags> = async (context, args) => {
  refuseIfInternal(args.in);
  const definition = indexOptionsOf(args);
  const hasKeyPart = [definition.on].flat().some((field) => typeof field === 'object' && 'keyPart' in field);
  const index = await withClient(context, async (client, limits) => {
    if (hasKeyPart) await requireTupleKeys(client, args.in, limits);
    return withProgress(context, (onProgress) =>
      (hasKeyPart ? client.collection(args.in, { keys: 'tuple' }) : client.collection(args.in)).createIndex(args.name, {
        ...definition,
        ...limits,
        onProgress,
      }),
    );
  }).catch((cause: unknown) => {
    if (!context.interrupt.aborted) throw cause;
    const text = 'stopped waiting; a build that has begun goes on in the cluster';
    throw new CommandError(text, exitCode.interrupted, {
      cause,
      hint: '`flotilla index list` shows how far it has come',
    });
  });
  return printResult(context, indexAsJson(index), `index ${args.name} of ${args.in} is ready\n`);
};

/** Other keys have no parts, so the index would hold nothing. Tuples sort before texts, and the empty key is of every kind. */
async function requireTupleKeys(client: Client, collection: string, limits: Limits): Promise<void> {
  for await (const key of byteCollection(client, collection).keys({ after: new Uint8Array(0), limit: 1 }, limits)) {
    if (keyKindOf(key) === 'tuple') return;
    const text = `--on names a part of a tuple, but collection ${collection} has keys such as ${shownEntryKey(key)}`;
    throw new CommandError(text, exitCode.badData);
  }
}

/** `index drop NAME`. */
export const dropIndex: Command<OneIndex> = async (context, args) => {
  if (await withClient(context, (client, limits) => client.collection(args.in).dropIndex(args.name, limits))) {
    return printOk(context);
  }
  throw new CommandError(`collection ${args.in} has no index ${args.name}`, exitCode.notFound);
};

/** `index scan NAME [FIELDS]`. */
export const scanByIndex: Command<LookupArguments> = async (context, args) => {
  await printEntries(context, args);
  return exitCode.ok;
};

/** `index get NAME FIELDS`. */
export const getByIndex: Command<LookupArguments> = async (context, args) => {
  if ((await printEntries(context, args)) > 0) return exitCode.ok;
  const other = args.fields.find((text) => typeof fieldOfText(text) !== 'string');
  if (other !== undefined)
    context.terminal.writeError(`not found; to look for the text ${other}, write '"${other}"'\n`);
  return exitCode.notFound;
};

/** `index check [NAME]`. An index that is still being built is left out. */
export const checkIndexes: Command<InCollection & { readonly name?: string | undefined }> = (context, args) =>
  withClient(context, async (client, limits) => {
    const { options, terminal } = context;
    const listed = (await indexesIn(client, args, limits)).filter(({ name }) => name === (args.name ?? name));
    if (listed.length === 0 && args.name !== undefined) {
      throw new CommandError(`there is no index ${args.name}`, exitCode.notFound, {
        hint: '`flotilla index list` names them',
      });
    }
    if (listed.length === 0) terminal.writeError('no indexes\n');
    let isWhole = true;
    for (const { collection, name, state } of listed) {
      if (state === 'building') {
        terminal.writeError(`index ${name} of ${collection} is still being built\n`);
        continue;
      }
      const found = await withProgress(context, (onProgress) =>
        byteCollection(client, collection).checkIndex(name, { ...limits, onProgress }),
      );
      const faults = found.faults.map(({ key, type }) => ({ type, key: shownEntryKey(key) }));
      const check = { collection, index: name, ...found, faults };
      await terminal.write(options.json ? `${JSON.stringify(check)}\n` : checkText(check));
      warn(context, found.warnings);
      isWhole &&= faults.length === 0;
    }
    if (isWhole) return exitCode.ok;
    throw new CommandError('an index differs from its collection', exitCode.badData, {
      hint: 'drop it, and create it again',
    });
  });

function warn({ terminal }: CommandContext, warnings: readonly string[] = []): void {
  for (const text of warnings) terminal.writeError(`warning: ${text}\n`);
}

function checkText(check: IndexCheck & { readonly collection: string; readonly index: string }): string {
  const { collection, entries, faults, index, indexed, missing, stray } = check;
  const place = `index ${index} of ${collection}`;
  if (faults.length === 0) return `${place} is whole: ${grouped(indexed)} of ${counted(entries, 'key')} indexed\n`;
  const lines = faults.map(({ key, type }) => `  ${type}\t${key}\n`);
  return `${place} misses ${counted(missing, 'key')}, and has ${counted(stray, 'stray row')}\n${lines.join('')}`;
}

function printEntries(context: CommandContext, args: LookupArguments): Promise<number> {
  const { limit, reverse } = args;
  return withClient(context, async (client, limits) => {
    const collection = byteCollection(client, args.in);
    const index = (await collection.indexes(limits)).find(({ name }) => name === args.name);
    const sample = await sampleOf(collection.by(args.name), limits);
    const fieldsOf = (texts: readonly string[]) => boundOfTexts(texts, index, sample, { keepsSpelling: true });
    const prefix = await fieldsOf(args.fields);
    const start = args.start && (await fieldsOf(args.start));
    const end = args.end && (await fieldsOf(args.end));
    const range = { ...(prefix.length > 0 && { prefix }), start, end, limit, reverse, ...whereOf(args) };
    const entries = collection.by(args.name).scan(range, limits);
    return printPages(context, args, pairPages(entries));
  });
}

async function indexesIn(client: Client, args: InCollection, limits: Limits): Promise<Listed[]> {
  const listed: Listed[] = [];
  for (const collection of args.in === undefined ? await client.indexedCollections(limits) : [args.in]) {
    for (const index of await client.collection(collection).indexes(limits)) listed.push({ collection, ...index });
  }
  return listed;
}

function withClient<T>(context: CommandContext, work: (client: Client, limits: Limits) => Promise<T>): Promise<T> {
  const limits = { signal: context.interrupt, timeoutMs: context.options.timeoutMs };
  return withConnection(context, async (connection) => work(await connection.transactions(), limits));
}

async function withProgress<T>(
  context: CommandContext,
  work: (onProgress: (progress: IndexProgress) => void) => Promise<T>,
): Promise<T> {
  let last: IndexProgress | undefined;
  // The bar measures its fraction in bytes, for which entries stand here.
  using _display = new ProgressDisplay(context, () => ({
    records: last?.done ?? 0,
    bytes: last?.done ?? 0,
    totalBytes: last?.total,
  }));
  return await work((progress) => {
    last = progress;
  });
}
