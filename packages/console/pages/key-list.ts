import { useEffect, useState } from 'preact/hooks';
import type { DataPage } from '../src/api/data.ts';
import { type KeyFormat, keyOfTyped } from './key-format.tsx';
import { get, RequestError } from './request.ts';

/** The keys with a prefix, as far as they have been read. */
export interface KeyList {
  /** Undefined until the first answer. */
  readonly page: (DataPage & { readonly prefix: string }) | undefined;
  readonly failure: string;
  showMore(): void;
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

/** Lists the keys that begin with `typed`, or those of a lookup, anew for each `round`. A late answer to an earlier search is dropped. */
export function useKeyList(
  collection: string | undefined,
  typed: string,
  format: KeyFormat,
  round: number,
  lookup?: Lookup,
): KeyList {
  const [list, setList] = useState<KeyList>({ page: undefined, failure: '', showMore: () => {} });
  useEffect(() => {
    let isCurrent = true;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const fail = (failure: string): void => {
      if (isCurrent) setList((before) => ({ ...before, failure }));
    };
    const load = async (prefix: string, known: DataPage['pairs'], last?: DataPage['last']): Promise<void> => {
      try {
        const where = lookup
          ? { index: lookup.index, fields: JSON.stringify(lookup.fields), last: JSON.stringify(last) }
          : { prefix };
        const found = await get<DataPage>('api/data', { in: collection, after: known.at(-1)?.key, ...where });
        const pairs = [...known, ...found.pairs];
        const showMore = (): void => void load(prefix, pairs, found.last);
        if (isCurrent) setList({ page: { ...found, pairs, prefix }, failure: '', showMore });
      } catch (error) {
        if (!isCurrent) return;
        if (error instanceof RequestError && error.isFinal) {
          setList({ page: undefined, failure: `These keys cannot be read: ${error.message}`, showMore: () => {} });
          return;
        }
        fail(`These keys cannot be read now, and are asked for again: ${(error as Error).message}`);
        clearTimeout(timer);
        timer = setTimeout(load, retryMs, prefix, known, last);
      }
    };
    timer = setTimeout(() => {
      keyOfTyped(lookup ? '' : typed, format).then(
        (prefix) => load(prefix, []),
        (error: Error) => fail(error.message),
      );
    }, typingMs);
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [collection, typed, format, round, lookup]);
  return list;
}
