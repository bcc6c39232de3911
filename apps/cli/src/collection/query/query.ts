// From the options that choose entries by their values to the ranges of the library.
import type { Pair } from '@flotilla/client';
import { assert } from '@flotilla/runtime';
import { boundOfTexts, orderOfTexts, sampleOf, whereOfTexts } from '@flotilla/transaction';
import type { KeyRange, KeyReads } from '../../cluster-connection.ts';
import { CommandError } from '../../command-context.ts';
import type { CallLimits, Queries } from '../../entry-queries.ts';
import { exitCode } from '../../exit-code.ts';
import { boundsOf } from '../collection-access.ts';
import { pairPages } from '../pair-pages.ts';
import { type ListingOptions, type QueryOptions, queryLimits } from './query-options.ts';

/** What to call, and with which arguments. */
export interface Query {
  readonly source: Queries;
  readonly range: object;
  readonly limits: CallLimits | undefined;
}

/** The query of the collection within bounds of this kind of keys, or with `--by` that of an index. */
export async function queryOf(
  { queries }: KeyReads,
  args: QueryOptions,
  bounds: object,
  keys: 'bytes' | 'tuple' = 'bytes',
): Promise<Query> {
  assert(queries !== undefined, 'only a collection is queried');
  const { by, equals = [] } = args;
  const [entries, { limits }] = [queries.entries(keys), queries];
  if (by === undefined) return { source: entries, range: { ...bounds, ...whereOf(args) }, limits };
  const range: Record<string, unknown> = whereOf(args);
  const given = queryLimits.filter((name) => args[name] !== undefined);
  if (equals.length + given.length > 0) {
    const index = (await queries.indexes()).find(({ name }) => name === by);
    const sample = await sampleOf(queries.entries('bytes').by(by), limits);
    if (equals.length > 0) range['equals'] = await boundOfTexts(equals, index, sample);
    for (const name of given)
      range[name] = (await boundOfTexts([...equals, args[name] as string], index, sample)).at(-1);
  }
  return { source: entries.by(by), range, limits };
}

/** The entries of a query, page after page. */
export async function queriedPages(
  keys: KeyReads,
  args: QueryOptions & { readonly limit?: number | undefined },
  keyRange: KeyRange,
): Promise<AsyncIterable<readonly Pair[]>> {
  const { limits, range, source } = await queryOf(keys, args, boundsOf(keyRange));
  return pairPages(source.scan({ ...range, limit: args.limit, reverse: keyRange.reverse }, limits));
}

/** The entries of a sorted or numbered list, which is read whole, and their total if that was asked for. */
export async function listedPages(
  keys: KeyReads,
  args: QueryOptions & ListingOptions & { readonly limit?: number | undefined },
  keyRange: KeyRange,
): Promise<{ readonly pages: AsyncIterable<readonly Pair[]>; readonly total: number | undefined }> {
  const { limit = Number.POSITIVE_INFINITY, offset, orderBy } = args;
  const { limits, range, source } = await queryOf(keys, args, boundsOf(keyRange));
  const listing = { limit, offset, orderBy: orderBy && orderOfTexts(orderBy), total: args.total };
  const { entries, total } = await source.page({ ...range, ...listing, reverse: keyRange.reverse }, limits);
  return { pages: pairPages(entries), total };
}

/** The option `where` of a call, or nothing. @throws {CommandError} */
export function whereOf({ where }: Pick<QueryOptions, 'where'>): { where?: object } {
  try {
    return where === undefined ? {} : { where: whereOfTexts(where) };
  } catch (cause) {
    throw new CommandError((cause as Error).message, exitCode.usage, { cause });
  }
}
