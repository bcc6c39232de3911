// Numbers and bigints are one kind, but tuple keys have all bigints behind all numbers. So a range with a limit of that kind has two
// stretches of keys, and a gap between them.
import { compareKeys } from '@flotilla/region';
import { assert } from '@flotilla/runtime';
import type { ByteRange } from '@flotilla/txn-client';
import type { Comparisons } from './key-range.ts';
import { comparisons, isEmptySpan, overlapOf, type Span } from './part-bounds.ts';

/** A range that may lack the keys of a gap. Only `stretchesOf` gives ranges that a reader or a leader can take. */
export interface GappedRange extends ByteRange {
  readonly gap?: Span | undefined;
}

/** The greatest bigint of a tuple. */
const maxBigint = 256n ** 255n - 1n;

/** For each limit, which is a number or a bigint, one of the given type that selects the same values of that type. */
export function limitsAs(type: 'number' | 'bigint', limits: Comparisons<unknown>): Comparisons<unknown>[] {
  return comparisons.flatMap<Comparisons<unknown>>((name) => {
    const limit = limits[name] as number | bigint | undefined;
    if (limit === undefined) return [];
    const nearest = type === 'number' ? Number(limit) : nearestBigint(limit);
    // No value of the type lies between the limit and the nearest.
    if (nearest > limit) return name.startsWith('gt') ? { gte: nearest } : { lt: nearest };
    if (nearest < limit) return name.startsWith('gt') ? { gt: nearest } : { lte: nearest };
    return { [name]: nearest };
  });
}

function nearestBigint(limit: number | bigint): bigint {
  if (typeof limit === 'bigint') return limit;
  return Number.isFinite(limit) ? BigInt(Math.trunc(limit)) : BigInt(Math.sign(limit)) * maxBigint;
}

/** The keys of both stretches. */
export function joined(numbers: Span, bigints: Span): Span & Pick<GappedRange, 'gap'> {
  if (isEmptySpan(bigints)) return numbers;
  if (isEmptySpan(numbers)) return bigints;
  assert(compareKeys(numbers.end, bigints.start) <= 0, 'the numbers of tuple keys lie before the bigints');
  return { start: numbers.start, end: bigints.end, gap: { start: numbers.end, end: bigints.start } };
}

/** The one or two ranges without a gap that have the keys of a range, in the order in which they are read. */
export function stretchesOf<Range extends GappedRange>(range: Range): [Range] | [Range, Range] {
  if (range.gap === undefined) return [range];
  const { end, gap, isReverse, start } = range as Range & Span & { gap: Span };
  const [low, high] = [
    { start, end: gap.start },
    { start: gap.end, end },
  ].map((side) => ({ ...range, ...overlapOf({ start, end }, side), gap: undefined })) as [Range & Span, Range & Span];
  if (isEmptySpan(low)) return [high];
  if (isEmptySpan(high)) return [low];
  return isReverse ? [high, low] : [low, high];
}
