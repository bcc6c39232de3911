import { useEffect, useState } from 'preact/hooks';
import type { DataCount, DataPage } from '../src/api/data.ts';
import { pairsOfPage } from '../src/page-size.ts';
import type { ListView } from './data-view.ts';
import { type KeyFormat, useTypedKey } from './key-format.tsx';
import { useRead } from './read.ts';
import type { Reading } from './reading.ts';
import type { Query, RequestError } from './request.ts';

/** One page of the keys that a view selects. */
export interface KeyList {
  readonly page: Reading<DataPage>;
  /** The beginning of the keys, as base64. */
  readonly prefix: string | undefined;
  readonly total: Total;
}

/** The number of all selected entries of a collection. */
export interface Total {
  readonly count: number | undefined;
  /** Why there is no count. */
  readonly error: RequestError | undefined;
  readonly countAgain: () => void;
}

/** Which keys are listed. Raw keys have only a prefix and a cursor. */
export interface KeySearch {
  readonly collection: string | undefined;
  readonly view: ListView;
  readonly format: KeyFormat;
  /** False while the index of the view is being built. */
  readonly isReady: boolean;
}

/** The pause in typing after which a search begins. */
const typingMs = 150;

/** Reads the page that a view names. */
export function useKeyList({ collection, format, isReady, view }: KeySearch): KeyList {
  const { cursor, index, lookup, order, sort, sortByValue, where } = view;
  const isAsked = useIsSettled(JSON.stringify([view.prefix, lookup])) && isReady;
  const key = useTypedKey({ typed: index === undefined ? view.prefix : '', format }, isAsked);
  const prefix = key.value;
  const isSorted = collection !== undefined && (sort !== undefined || sortByValue);
  const offset = cursor === undefined ? (view.page - 1) * pairsOfPage : undefined;
  const selection = {
    in: collection,
    ...(index === undefined ? { prefix } : { index, fields: JSON.stringify(lookup) }),
    where: where.length === 0 ? undefined : JSON.stringify(where),
  };
  const ofCollection = {
    ...selection,
    reverse: order === 'descending' ? 'true' : undefined,
    offset: offset ? String(offset) : undefined,
    // A sorted page reads all selected entries anyway. Any other page comes at once, and its total later.
    ...(isSorted && { ...(sortByValue ? { orderBy: JSON.stringify(['""']) } : { column: sort }), total: 'true' }),
  };
  const query = { ...(collection === undefined ? { prefix } : ofCollection), cursor };
  const read = useRead<DataPage>('api/data', query, { isEnabled: isAsked && prefix !== undefined });
  const page = prefix === undefined ? { ...key, value: undefined } : read;
  const known = page.value && totalOf(page.value, offset);
  const needsCount = collection !== undefined && page.value !== undefined && known === undefined;
  const counted = useCount(selection, { offset: ofCollection.offset, cursor }, needsCount);
  return { page, prefix, total: known === undefined ? counted : { ...counted, count: known, error: undefined } };
}

/** The last page tells the total by its length. */
function totalOf({ hasMore, pairs, total }: DataPage, offset: number | undefined): number | undefined {
  const isLast = !hasMore && offset !== undefined && (pairs.length > 0 || offset === 0);
  return total ?? (isLast ? offset + pairs.length : undefined);
}

/**
 * Counts anew for each page, so that the total is as fresh as the rows. A count that has run out of time is repeated only on request, since
 * it would keep the nodes busy for as long as the page is open.
 */
function useCount(selection: Query, ofPage: Query, isNeeded: boolean): Total {
  const asked = JSON.stringify(selection);
  const [attempt, setAttempt] = useState(0);
  const [late, setLate] = useState<{ readonly asked: string; readonly error: RequestError } | undefined>(undefined);
  const hasGivenUp = late?.asked === asked;
  const query = { ...selection, ...ofPage, attempt: attempt === 0 ? undefined : String(attempt) };
  const { error, state, value } = useRead<DataCount>('api/data/count', query, { isEnabled: isNeeded && !hasGivenUp });
  useEffect(() => {
    if (error?.status === 504) setLate({ asked, error });
  }, [error]);
  const countAgain = (): void => {
    setAttempt(attempt + 1);
    setLate(undefined);
  };
  const count = state === 'fresh' && !hasGivenUp ? value?.count : undefined;
  return { count, error: hasGivenUp ? late.error : error, countAgain };
}

/** Whether a text has not changed for a moment. */
function useIsSettled(text: string): boolean {
  const [settled, setSettled] = useState(text);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(text), typingMs);
    return () => clearTimeout(timer);
  }, [text]);
  return settled === text;
}
