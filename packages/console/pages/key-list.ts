import { useEffect, useState } from 'preact/hooks';
import type { DataPage } from '../src/api/data.ts';
import { type ByteFormat, read, toBase64 } from './byte-text.ts';
import { get } from './request.ts';

/** The keys with a prefix, as far as they have been read. */
export interface KeyList {
  /** Undefined until the first answer. */
  readonly page: DataPage | undefined;
  readonly failure: string;
  showMore(): void;
}

/** The pause in typing after which a search begins. */
const typingMs = 150;
/** The delay before a failed read is retried: a region elects a new leader within seconds. */
const retryMs = 3_000;

/** Lists the keys that begin with `typed`, anew for each `round`. A late answer to an earlier search is dropped. */
export function useKeyList(typed: string, format: ByteFormat, round: number): KeyList {
  const [list, setList] = useState<KeyList>({ page: undefined, failure: '', showMore: () => {} });
  useEffect(() => {
    let isCurrent = true;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const fail = (failure: string): void => setList((before) => ({ ...before, failure }));
    const load = async (prefix: string, known: DataPage['pairs']): Promise<void> => {
      try {
        const found = await get<DataPage>(
          `/api/data?${new URLSearchParams({ prefix, after: known.at(-1)?.key ?? '' })}`,
        );
        const pairs = [...known, ...found.pairs];
        if (isCurrent) setList({ page: { ...found, pairs }, failure: '', showMore: () => void load(prefix, pairs) });
      } catch (error) {
        if (!isCurrent) return;
        fail(`These keys cannot be read now, and are asked for again: ${(error as Error).message}`);
        clearTimeout(timer);
        timer = setTimeout(load, retryMs, prefix, known);
      }
    };
    try {
      timer = setTimeout(load, typingMs, toBase64(read(typed, format)), []);
    } catch (error) {
      fail((error as Error).message);
    }
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [typed, format, round]);
  return list;
}
