// The reads of a snapshot that select or add up entries. Each gives the same result whether a store or this client looks at the values.
import { expiryOf } from '@flotilla/txn-format';
import { type Condition, matcherOf, RowWorkError, type Totals } from '@flotilla/txn-format/internal';
import type { BytePair } from './byte-pair.ts';
import type { CallTime } from './call-time.ts';
import type { ByteRange, Pages } from './range-scan.ts';
import type { SnapshotReader } from './snapshot-reader.ts';
import { TransactionError } from './transaction-error.ts';

/** Gives the time of each request. */
type TimeOfStep = () => CallTime;

const pairsPerPage = 1_024;

/** The pages of the pairs of a range that meet a condition. `firstPairs` is how many the caller wants at first. */
export function matchingPages(
  reader: SnapshotReader,
  range: ByteRange,
  where: Condition,
  time: TimeOfStep,
  firstPairs: number,
): Pages {
  const matches = matcherOf(where);
  const pages = reader.pages({ ...range, keysOnly: false }, time, firstPairs);
  return {
    get isDone() {
      return pages.isDone;
    },
    async next() {
      while (true) {
        const found = (await pages.next()).filter(({ value }) => matches(value));
        if (found.length > 0 || pages.isDone) return found;
      }
    },
  };
}

/** The pairs of keys in their order, with `undefined` for those that are absent or do not meet the condition. */
export async function matchingPairs(
  reader: SnapshotReader,
  keys: readonly Uint8Array[],
  where: Condition,
  time: TimeOfStep,
): Promise<(BytePair | undefined)[]> {
  const matches = matcherOf(where);
  return (await reader.getPairs(keys, time)).map((pair) => (pair && matches(pair.value) ? pair : undefined));
}

/** Adds the entries of a range to totals. */
export async function addRange(
  reader: SnapshotReader,
  range: ByteRange,
  totals: Totals,
  time: TimeOfStep,
): Promise<void> {
  const pages = reader.scan({ ...range, keysOnly: !totals.needsValues }, time, pairsPerPage);
  for await (const page of pages) addPairs(page, totals);
}

/** Adds the entries with these keys to totals. */
export async function addKeys(
  reader: SnapshotReader,
  keys: readonly Uint8Array[],
  totals: Totals,
  time: TimeOfStep,
): Promise<void> {
  addPairs(await reader.getPairs(keys, time), totals);
}

/** Counts the rows of a range that have no expiry. The others go to `onExpiring`, a page at a time. */
export async function countLasting(
  reader: SnapshotReader,
  range: ByteRange,
  time: TimeOfStep,
  onExpiring: (rows: readonly BytePair[]) => Promise<void>,
): Promise<number> {
  let count = 0;
  for await (const page of reader.scan(range, time, pairsPerPage)) {
    const expiring = page.filter(({ value }) => expiryOf(value) !== undefined);
    count += page.length - expiring.length;
    if (expiring.length > 0) await onExpiring(expiring);
  }
  return count;
}

/** Adds entries that the client has. @throws {TransactionError} with code `invalidArgument` at a limit of the totals. */
export function addPairs(pairs: Iterable<BytePair | undefined>, totals: Totals): void {
  try {
    for (const pair of pairs) if (pair !== undefined) totals.add(pair.key, pair.value);
  } catch (error) {
    throw error instanceof RowWorkError ? new TransactionError('invalidArgument', error.message) : error;
  }
}
