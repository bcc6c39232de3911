import { useEffect, useState } from 'preact/hooks';
import type { DataPage, PairView } from '../src/api/data.ts';
import { type KeyFormat, keyOfTyped } from './key-format.tsx';
import { get, RequestError } from './request.ts';

/** The keys with a prefix, as far as they have been read. */
export interface KeyList {
  /** Undefined until the first answer. `query` is what selects the keys. */
  readonly page: (DataPage & { readonly prefix: string; readonly query: Query }) | undefined;
  /** Why the keys cannot be read, or why they may not be those that were meant. */
  readonly failure: string;
  showMore(): void;
  /** Shows a changed entry in its place, or takes it out for `null`. */
  replace(key: string, pair: PairView | null): void;
}

type Query = Readonly<Record<string, string | undefined>>;

/** Which keys are listed. Raw keys have only a prefix. */
export interface KeySearch {
  readonly collection: string | undefined;
  /** The prefix, which a lookup overrides. */
  readonly typed: string;
  readonly format: KeyFormat;
  readonly lookup: Lookup | undefined;
  readonly where: readonly string[];
  readonly isReversed: boolean;
  /** The name of the field by which the entries are sorted. */
  readonly column: string | undefined;
}

/** A search in an index of a collection. */
export interface Lookup {
  readonly index: string;
  /** The first fields of the index, as they were typed. */
  readonly fields: readonly string[];
}

/** The pause in typing after which a search begins. */
const typingMs = 150;
/** The delay before a failed read is retried: a region elects a new leader within seconds. */
const retryMs = 3_000;

/** Lists the keys of a search, anew for each `round`. A late answer to an earlier search is dropped. */
export function useKeyList(
  { collection, column, format, isReversed, lookup, typed, where }: KeySearch,
  round: number,
): KeyList {
  const [list, setList] = useState<Omit<KeyList, 'replace'>>({ page: undefined, failure: '', showMore: () => {} });
  useEffect(() => {
    let isCurrent = true;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const fail = (failure: string): void => {
      if (isCurrent) setList((before) => ({ ...before, failure }));
    };
    const load = async (prefix: string, after?: string, last?: DataPage['last']): Promise<void> => {
      try {
        const query = {
          in: collection,
          ...(lookup ? { index: lookup.index, fields: JSON.stringify(lookup.fields) } : { prefix }),
          where: where.length === 0 ? undefined : JSON.stringify(where),
        };
        const position = { after, last: JSON.stringify(last), reverse: isReversed ? 'true' : undefined };
        const sorting = column === undefined ? {} : { column, total: 'true' };
        const found = await get<DataPage>('api/data', { ...query, ...position, ...sorting });
        if (!isCurrent) return;
        let isAsked = false;
        const showMore = (): void => {
          if (isCurrent && !isAsked) void load(prefix, found.pairs.at(-1)?.key, found.last);
          isAsked = true;
        };
        setList(({ page }) => {
          const pairs = [...(after === undefined ? [] : (page?.pairs ?? [])), ...found.pairs];
          return { page: { ...found, pairs, prefix, query }, failure: found.warning ?? '', showMore };
        });
      } catch (error) {
        if (!isCurrent) return;
        if (error instanceof RequestError && error.isFinal) {
          setList({ page: undefined, failure: `These keys cannot be read: ${error.message}`, showMore: () => {} });
          return;
        }
        fail(`These keys cannot be read now, and are asked for again: ${(error as Error).message}`);
        clearTimeout(timer);
        timer = setTimeout(load, retryMs, prefix, after, last);
      }
    };
    timer = setTimeout(() => {
      keyOfTyped(lookup ? '' : typed, format).then(
        (prefix) => load(prefix),
        (error: Error) => fail(error.message),
      );
    }, typingMs);
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [collection, typed, format, round, lookup, where, isReversed, column]);
  const replace = (key: string, pair: PairView | null): void =>
    setList(({ page, ...rest }) => ({
      ...rest,
      page: page && { ...page, pairs: page.pairs.flatMap((each) => (each.key === key ? (pair ?? []) : each)) },
    }));
  return { ...list, replace };
}
