import type { flotillapb } from '@flotilla/protocol';
import { compareKeys, endsAfter, isKeyInRegion, type KeyRange } from '@flotilla/region';
import { KeySet } from './key-set.ts';

/** The keys of one column family that are decided: single ones, and ranges that are sorted and do not touch. */
interface Decided {
  readonly keys: KeySet;
  readonly ranges: KeyRange[];
}

/** Takes the changes of raw keys from the last to the first. The first change that is met of a key decides the key. */
export class DecidedRawKeys {
  readonly #byFamily = new Map<string, Decided>();

  /** Returns the puts that decide their keys. */
  take({ changes, replaced, replacedCf }: flotillapb.RawChanges): flotillapb.RawChange[] {
    const deciding = changes.filter(({ cf, key }) => !this.has(cf, key));
    if (replaced !== undefined) addRange(this.#of(replacedCf).ranges, replaced);
    else for (const { cf, key } of deciding) this.#of(cf).keys.add(key);
    return deciding.filter(({ isDeleted }) => !isDeleted);
  }

  has(family: string, key: Uint8Array): boolean {
    const decided = this.#byFamily.get(family);
    if (decided === undefined) return false;
    const range = decided.ranges[countStartingUpTo(decided.ranges, key) - 1];
    return (range !== undefined && isKeyInRegion(key, range)) || decided.keys.has(key);
  }

  #of(family: string): Decided {
    return this.#byFamily.getOrInsertComputed(family, () => ({ keys: new KeySet(), ranges: [] }));
  }
}

/** Joins a range with those that it touches. */
function addRange(ranges: KeyRange[], added: KeyRange): void {
  const { endKey, startKey } = added;
  let first = countStartingUpTo(ranges, startKey);
  const before = ranges[first - 1];
  const joinsBefore = before !== undefined && (before.endKey.length === 0 || compareKeys(startKey, before.endKey) <= 0);
  if (joinsBefore) first -= 1;
  const end = endKey.length === 0 ? ranges.length : countStartingUpTo(ranges, endKey);
  const last = end > first ? ranges[end - 1] : undefined;
  const endsLater = last !== undefined && endKey.length > 0 && endsAfter(last, endKey);
  // A view would keep its whole file in memory.
  ranges.splice(first, end - first, {
    startKey: joinsBefore ? before.startKey : Buffer.from(startKey),
    endKey: endsLater ? last.endKey : Buffer.from(endKey),
  });
}

function countStartingUpTo(ranges: readonly KeyRange[], key: Uint8Array): number {
  let [low, high] = [0, ranges.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareKeys((ranges[middle] as KeyRange).startKey, key) <= 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
