// Which entries `scan`, `export`, `count` and `aggregate` read.
import type { KeyRange, KeyReads } from '../../cluster-connection.ts';
import { type CommandContext, CommandError } from '../../command-context.ts';
import { exitCode } from '../../exit-code.ts';
import type { StoredEntry } from '../../stored-entry.ts';
import { bytesFromArgument, encodingOf } from '../../text-argument.ts';
import type { ReadPlace } from '../collection-option.ts';
import type { TextOptions } from '../entry-meaning.ts';
import { entryTexts, refuseWithoutCollection } from '../entry-texts.ts';
import { type QueryOptions, queryLimits } from './query-options.ts';

/** The arguments that choose entries. */
export interface Selection extends TextOptions, ReadPlace, QueryOptions {
  readonly start?: string | undefined;
  readonly end?: string | undefined;
  readonly prefix?: string | undefined;
}

/** How many of the chosen entries a scan gives, and from which end. */
export interface ScanOrder {
  /** No limit when absent. */
  readonly limit?: number | undefined;
  readonly reverse?: boolean | undefined;
}

/** Refuses what is wrong whatever the data are, before anything is connected. @throws {CommandError} */
export function checkSelection(args: Selection): void {
  refuseWithoutCollection(args, ['where', 'by']);
  const ofIndex = (['equals', ...queryLimits] as const).find((name) => args[name] !== undefined);
  if (ofIndex !== undefined && args.by === undefined) {
    throw new CommandError(`--${ofIndex} needs an index`, exitCode.usage, {
      hint: 'name one with --by, or use --where',
    });
  }
  if (args.start !== undefined && (args.prefix ?? args.by) !== undefined) {
    throw new CommandError(`--${args.by === undefined ? 'prefix' : 'by'} and START exclude each other`, exitCode.usage);
  }
  const given = givenBounds(args);
  if (args.in === undefined) inOrder(given);
}

/** The stored keys between the bounds. */
export async function keyRangeOf(context: CommandContext, args: Selection, keys: KeyReads): Promise<KeyRange> {
  const texts = await entryTexts(context, args, keys);
  const { end, prefix, start } = givenBounds(args);
  if (args.prefix !== undefined) return texts.prefix(prefix, 'read');
  return inOrder({ start: await texts.bound(start), end: await texts.bound(end) });
}

/** The chosen entries, page after page. */
export async function selectedPages(
  context: CommandContext,
  args: Selection & ScanOrder,
  keys: KeyReads,
): Promise<AsyncIterable<readonly StoredEntry[]>> {
  const range = { ...(await keyRangeOf(context, args, keys)), reverse: args.reverse };
  if (args.where === undefined && args.by === undefined) return keys.scanPages(range, args.limit, context.interrupt);
  return (await import('./query.ts')).queriedPages(keys, args, range);
}

function givenBounds(args: Selection): KeyRange & { readonly prefix: Uint8Array } {
  const encoding = encodingOf(args);
  return {
    prefix: bytesFromArgument('--prefix', args.prefix ?? '', encoding),
    start: bytesFromArgument('START', args.start ?? '', encoding),
    end: bytesFromArgument('END', args.end ?? '', encoding),
  };
}

function inOrder(range: KeyRange): KeyRange {
  if (range.end.length === 0 || Buffer.compare(range.start, range.end) <= 0) return range;
  throw new CommandError('START comes after END; nothing can lie between them', exitCode.usage);
}
