// The pages of the Data page's lists. The pages of a collection have numbers. Raw keys are paged by cursors, and so are collections until
// all nodes have release 0.9.
import type { RawClient } from '@flotilla/client';
import { compareKeys, prefixEnd, successorOf } from '@flotilla/region';
import { orderOfTexts, path } from '@flotilla/transaction';
import type { DataPage, PairView } from '../api/data.ts';
import type { ByteCollection } from '../cluster/cluster-access.ts';
import { pairsOfPage } from '../page-size.ts';
import { listedEntryOf, listedPairOf } from './data-reader.ts';
import { countEntries, type EntrySelection, lookupOf, type PageCursor, whereOf } from './entry-selection.ts';

type ListedPage = Omit<DataPage, 'isEditable'>;

/** An offset costs time for each entry that it leaves out. From here on, a count that may allow to read from the other end is worth its price. */
const farOffset = 50_000;

/** One page of the raw keys that begin with `prefix`: beside `cursor`, or else behind `after` unless that is empty. */
export async function readRawPage(
  client: RawClient,
  {
    after,
    cursor,
    prefix,
  }: { readonly after: Buffer; readonly cursor?: PageCursor | undefined; readonly prefix: Buffer },
): Promise<ListedPage> {
  const reverse = cursor?.isBefore === true;
  const behindAfter = after.length === 0 ? prefix : successorOf(after);
  const place = cursor === undefined ? behindAfter : Buffer.from(cursor.place, 'base64url');
  const [start, end] = [prefix, prefixEnd(prefix)];
  // Only the prefix was checked against the permissions, so a place outside of it must not widen the range.
  const isAtStart = compareKeys(place, start) <= 0;
  const isAtEnd = end.length > 0 && compareKeys(place, end) >= 0;
  const range = reverse ? { start, end: isAtEnd ? end : place } : { start: isAtStart ? start : place, end };
  const pairs: PairView[] = [];
  let [beyond, last]: (string | undefined)[] = [];
  if (!(reverse ? isAtStart : isAtEnd)) {
    for await (const pair of client.scan({ ...range, reverse, limit: pairsOfPage + 1 })) {
      if (pairs.length === pairsOfPage) beyond = last;
      else pairs.push(listedPairOf(pair));
      last = Buffer.from(reverse ? pair.key : successorOf(pair.key)).toString('base64url');
    }
  }
  return { ...placed(pairs, cursor, beyond), isNumbered: false };
}

/** One page of the selected entries. */
export async function readEntryPage(
  collection: ByteCollection,
  selection: EntrySelection,
  signal: AbortSignal,
): Promise<ListedPage> {
  const { after, column, cursor, fields, index, last, offset = 0, prefix, reverse, total } = selection;
  const ofColumn = column === undefined ? [] : [{ [path(column)]: 'asc' } as const];
  const orderBy = [...ofColumn, ...orderOfTexts(selection.orderBy)];
  const needsNumbers = orderBy.length > 0 || offset > 0 || total;
  const place = cursor?.place ?? last[0];
  const rest = after.length === 0 || needsNumbers || place !== undefined ? {} : reverse ? { end: after } : { after };
  const lookup = index === undefined ? undefined : await lookupOf(collection, index, fields);
  const read = async (more: { offset?: number; limit?: number; reverse?: boolean; total?: boolean }) => {
    const asked = {
      ...whereOf(selection),
      ...(orderBy.length > 0 && { orderBy }),
      ...{ cursor: place, limit: pairsOfPage, reverse: reverse !== (cursor?.isBefore === true), ...more },
    };
    const page = await (index === undefined
      ? collection.page({ ...asked, prefix, ...rest }, { signal })
      : collection.by(index).page({ ...asked, ...lookup }, { signal }));
    return { pairs: page.entries.map(listedEntryOf), beyond: page.cursor, total: page.total };
  };

  if (offset >= farOffset && place === undefined && !(await listsElements(collection, index))) {
    const count = await countEntries(collection, selection, signal);
    if (count < 2 * offset) {
      const behind = Math.max(0, count - offset - pairsOfPage);
      const limit = count - offset - behind;
      const pairs = limit > 0 ? (await read({ offset: behind, limit, reverse: !reverse })).pairs.toReversed() : [];
      return { pairs, hasMore: behind > 0, isNumbered: true, total: count };
    }
  }
  const page = await read({ offset, total });
  const next = cursor?.isBefore ? cursor.place : page.beyond;
  return {
    ...placed(page.pairs, cursor, page.beyond),
    ...(next !== undefined && { last: [next] }),
    ...(page.total !== undefined && { total: page.total }),
    isNumbered: true,
  };
}

/** A page in the order of its list. It was read away from `cursor`, and `beyond` is the place where that read would go on. */
function placed(
  pairs: readonly PairView[],
  cursor: PageCursor | undefined,
  beyond: string | undefined,
): Omit<ListedPage, 'isNumbered'> {
  const [previous, next] = cursor?.isBefore ? [beyond, cursor.place] : [cursor?.place, beyond];
  return {
    pairs: cursor?.isBefore ? pairs.toReversed() : pairs,
    hasMore: next !== undefined,
    ...(next !== undefined && { next: `after.${next}` }),
    ...(previous !== undefined && { previous: `before.${previous}` }),
  };
}

/** An index with `each` may list an entry at another place when it is read from the other end. */
async function listsElements(collection: ByteCollection, index: string | undefined): Promise<boolean> {
  if (index === undefined) return false;
  const info = (await collection.indexes()).find(({ name }) => name === index);
  return info?.fields?.some(({ each }) => each === true) === true;
}
