// The reads of a snapshot that select or add up entries. Each gives the same result whether a store or this client looks at the values.
import { keyText } from '@flotilla/region';
import { type Condition, countOnly, PushdownSelection, Totals } from '@flotilla/txn-format';
import type { BytePair } from '../table/byte-pair.ts';
import type { ByteRange } from '../table/byte-range.ts';
import type { CallTime } from '../time/call-time.ts';
import { selectHere } from './pushdown-scans.ts';
import type { SnapshotReader } from './snapshot-reader.ts';

/** Gives the time of each request. */
type TimeOfStep = () => CallTime;

/** The pairs of keys in their order, with `undefined` for those that are absent or do not meet the condition. */
export async function matchingPairs(
  reader: SnapshotReader,
  keys: readonly Uint8Array[],
  where: Condition,
  time: TimeOfStep,
): Promise<(BytePair | undefined)[]> {
  const found = new Map((await reader.selectPairs(keys, { where }, time)).map((pair) => [keyText(pair.key), pair]));
  return keys.map((key) => found.get(keyText(key)));
}

/** Adds the entries of a range to totals. */
export async function addRange(
  reader: SnapshotReader,
  range: ByteRange,
  totals: Totals,
  time: TimeOfStep,
): Promise<void> {
  for (const pages = reader.totalPages(range, { totals }, time); !pages.isDone;) await pages.next();
}

/** Counts the rows of a range that have no expiry, and meet its `where`. Those that only their entries decide go to `onExpiring`, a page at a time. */
export async function countLasting(
  reader: SnapshotReader,
  { where, ...range }: ByteRange,
  time: TimeOfStep,
  onExpiring: (rows: readonly BytePair[]) => Promise<void>,
): Promise<number> {
  const totals = new Totals(countOnly, where);
  for (const pages = reader.totalPages(range, { totals, returnsExpiring: true }, time); !pages.isDone;) {
    const expiring = await pages.next();
    if (expiring.length > 0) await onExpiring(expiring);
  }
  return totals.count;
}

/** Adds entries that the client has. @throws {TransactionError} with code `invalidArgument` at a limit of the totals. */
export function addPairs(pairs: readonly (BytePair | undefined)[], totals: Totals): void {
  selectHere(pairs, new PushdownSelection({ totals }));
}
