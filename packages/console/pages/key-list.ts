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

/** The pause in typing after which a search begins. */
const typingMs = 150;
/** The delay before a failed read is retried: a region elects a new leader within seconds. */
const retryMs = 3_000;

/** Lists the keys that begin with `typed`, anew for each `round`. A late answer to an earlier search is dropped. */
export function useKeyList(collection: string | undefined, typed: string, format: KeyFormat, round: number): KeyList {
  const [list, setList] = useState<KeyList>({ page: undefined, failure: '', showMore: () => {} });
  useEffect(() => {
    let isCurrent = true;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const fail = (failure: string): void => {
      if (isCurrent) setList((before) => ({ ...before, failure }));
    };
    const load = async (prefix: string, known: DataPage['pairs']): Promise<void> => {
      try {
        const found = await get<DataPage>('api/data', { in: collection, prefix, after: known.at(-1)?.key });
        const pairs = [...known, ...found.pairs];
        const showMore = (): void => void load(prefix, pairs);
        if (isCurrent) setList({ page: { ...found, pairs, prefix }, failure: '', showMore });
      } catch (error) {
        if (!isCurrent) return;
        if (error instanceof RequestError && error.isFinal) {
          setList({ page: undefined, failure: `These keys cannot be read: ${error.message}`, showMore: () => {} });
          return;
        }
        fail(`These keys cannot be read now, and are asked for again: ${(error as Error).message}`);
        clearTimeout(timer);
        timer = setTimeout(load, retryMs, prefix, known);
      }
    };
    timer = setTimeout(() => {
      keyOfTyped(typed, format).then(
        (prefix) => load(prefix, []),
        (error: Error) => fail(error.message),
      );
    }, typingMs);
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [collection, typed, format, round]);
  return list;
}
