// From the ranges that a program names to the stored keys that are watched.
import { compareKeys, successorOf } from '@flotilla/region';
import { checkRange, invalid, shown } from '../call-options.ts';
import { type Home, shapeOf } from '../entries/collection-home.ts';
import { boundOptions, type CollectionShape, type StoredRange } from '../entries/collection-shape.ts';
import type { Bound, KeyRange } from '../entries/key-range.ts';
import { comparisons } from '../entries/part-bounds.ts';
import { stretchesOf } from '../entries/stretches.ts';

/** Stored keys of one of the ranges of `db.changes`. */
export interface NamedRange extends StoredRange {
  readonly shape: CollectionShape<unknown, unknown>;
  /** The name that the program has given the range, or else its position. */
  readonly name: string | number;
}

/** Each range is a subscription of its own at the stores. */
const maxRanges = 256;
const rangeOptions = { ...boundOptions, collection: true, key: true, name: true };

/** The stored keys of a range, or of one key. @throws {TransactionError} with code `invalidArgument`. */
export function storedRangeOf<Value, Key>(
  shape: CollectionShape<Value, Key>,
  range: KeyRange<Bound<Key>> & { readonly key?: Key },
): StoredRange {
  if (!('key' in range)) return shape.storedRange(range);
  const given = [range.after, range.end, range.prefix, range.start, ...comparisons.map((name) => range[name])];
  if ('equals' in range || given.some((bound) => bound !== undefined))
    throw invalid('key: cannot be combined with the bounds of a range');
  const start = shape.storedKey(range.key as Key);
  return { start, end: successorOf(start), isReverse: false };
}

/** The ranges of `db.changes`, in the program's order. @throws {TransactionError} with code `invalidArgument`. */
export function namedRangesOf(ranges: unknown, home: Home): NamedRange[] {
  if (!Array.isArray(ranges) || ranges.length === 0 || ranges.length > maxRanges)
    throw invalid(
      `changes: expected an array of 1 to ${maxRanges} ranges such as { collection }, got ${shown(ranges)}`,
    );
  return Array.from(ranges, (range, at) => {
    const field = `ranges[${at}]`;
    if (typeof range !== 'object' || range === null || !('collection' in range))
      throw invalid(`${field}: expected a range such as { collection }, got ${shown(range)}`);
    checkRange(field, range, rangeOptions);
    if (range.name !== undefined && typeof range.name !== 'string')
      throw invalid(`${field}.name: must be a string, got ${shown(range.name)}`);
    const shape = shapeOf(range.collection, home, `${field}.collection`);
    return { ...storedRangeOf(shape, range), shape, name: range.name ?? at };
  });
}

/** The same keys in ranges that are sorted and do not overlap. A key stays with the first range that has it. At least one range remains. */
export function disjointRanges(ranges: readonly NamedRange[]): NamedRange[] {
  const pieces: NamedRange[] = [];
  for (const range of ranges.flatMap(stretchesOf)) {
    let { start } = range;
    for (let at = indexOfRange(pieces, start); compareKeys(start, range.end) < 0; at += 1) {
      const next = pieces[at];
      const end = next !== undefined && compareKeys(next.start, range.end) < 0 ? next.start : range.end;
      if (compareKeys(start, end) < 0) pieces.splice(at, 0, { ...range, start, end });
      start = (pieces[at] as NamedRange).end;
    }
  }
  return pieces.length > 0 ? pieces : ranges.slice(0, 1).flatMap(stretchesOf);
}

/** The position of the first of some disjoint ranges that ends behind a key. */
export function indexOfRange(ranges: readonly StoredRange[], key: Uint8Array): number {
  let [low, high] = [0, ranges.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (compareKeys((ranges[middle] as StoredRange).end, key) > 0) high = middle;
    else low = middle + 1;
  }
  return low;
}
