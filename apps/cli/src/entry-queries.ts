import type { Pair } from '@flotilla/client';
import type { IndexInfo } from '@flotilla/transaction';

/** The signal and the timeout of a call. */
export interface CallLimits {
  readonly signal: AbortSignal;
  readonly timeoutMs: number;
}

/** The reads of a collection or of an index. Ranges come from the command line, so the library checks them and not the compiler. */
export interface Queries {
  scan(range: object, limits?: CallLimits): AsyncIterable<Pair>;
  page(range: object, limits?: CallLimits): Promise<{ readonly entries: readonly Pair[]; readonly total?: number }>;
  count(range: object, limits?: CallLimits): Promise<number>;
  aggregate(range: object, limits?: CallLimits): Promise<unknown>;
}

/** What a collection has beyond the reads of raw keys, now or in a snapshot. */
export interface EntryQueries {
  /** Values are bytes. So are the keys of a scan, and only totals by the parts of keys need tuples. */
  entries(keys: 'bytes' | 'tuple'): Queries & { by(index: string): Queries };
  /** None in a snapshot, which has its own. */
  readonly limits: CallLimits | undefined;
  indexes(): Promise<readonly IndexInfo[]>;
}
