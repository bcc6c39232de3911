// The bounds of a lookup that concern times. An index sorts by kind first, and a limit that is a time matches times of every kind, as it
// does in `where`. So such a range has a piece in each kind.
import { compareKeys, prefixEnd } from '@flotilla/region';
import {
  type Comparable,
  comparisonWith,
  daysSince1970,
  decodeField,
  foldCase,
  type IndexRows,
  type Kind,
  kindOf,
  leastTimeNumber,
  mayBeginTime,
  type Row,
  type RowField,
  type Time,
  TimePlace,
  timeOfField,
  timeOfLimit,
  utcFormBounds,
  utcFormOf,
} from '@flotilla/txn-format';
import type { Comparisons } from '../entries/key-range.ts';
import { compared, comparisons, type Span, spanOfKind, spanOfParts } from '../entries/part-bounds.ts';

/** A part of a range in which rows are to be found. */
export interface Piece extends Span {
  /** Whether the lookup asks for all its rows. */
  readonly isExact: boolean;
  /** Whether its fields have the kind of the limits, and so most likely are all. */
  readonly isLikely: boolean;
}

/** Where the rows between some times lie, and how they are told from the others there. */
export interface TimeSelection {
  /** In ascending order. */
  readonly pieces: readonly Piece[];
  readonly holds: (rowKey: Uint8Array) => boolean;
  /** The numbers that are too low for a time. An entry there makes the lookup fail. */
  readonly lowNumbers: Span | undefined;
}

const dayMs = 86_400_000;

/** Selects by the field that follows `first`. Each of the given limits is a time. JSON has only numbers and strings. */
export function timeSelectionOf(
  rows: IndexRows,
  first: readonly RowField[],
  range: Comparisons<Comparable>,
  isJson: boolean,
): TimeSelection {
  const isDescending = rows.kinds[first.length]?.descending;
  const before = rows.keyOf(first);
  const limits = comparisons.flatMap((name) => {
    const value = range[name];
    if (value === undefined) return [];
    const [sign, isIncluded] = [name.startsWith('gt') ? 1 : -1, name.endsWith('e')];
    return { name, value, sign, isIncluded, time: timeOfField(value) as Time, compare: comparisonWith(value) };
  });
  type Limit = (typeof limits)[number];
  const spanOf = (_name: string, field: unknown) => spanOfParts(rows.keyOf([...first, field as RowField]));
  const within = (whole: Span, bounds: Comparisons<unknown>) =>
    compared(whole, bounds, { spanOf, kindSpanOf: () => whole, isDescending });
  const allOf = (kind: Kind) => spanOfKind(before, kind, isDescending);
  const givenKind = kindOf(limits[0]?.value);
  const likelyKind = givenKind === 'number' || givenKind === 'string' ? givenKind : isJson ? 'string' : 'instant';
  const pieceOf = (kind: Kind, whole: Span, isExact: boolean, placeOf: (limit: Limit) => unknown): Piece => {
    const span = within(whole, Object.fromEntries(limits.map((limit) => [limit.name, placeOf(limit)])));
    return { ...span, isExact, isLikely: kind === likelyKind };
  };
  const isNumber = ({ value }: Limit) => kindOf(value) === 'number';
  const takesAllNumbers = limits.every(isNumber);
  const takesAllStrings = limits.every(({ value }) => typeof value === 'string' && timeOfLimit(value) === undefined);
  const strings = takesAllStrings ? allOf('string') : spanOfBeginnings(rows, first, ...utcFormBounds);
  const numbers = takesAllNumbers ? allOf('number') : within(allOf('number'), { gte: leastTimeNumber });
  const pieces = [
    pieceOf('string', strings, takesAllStrings, ({ time }) => utcFormOf(time)),
    // A number cannot hold every nanosecond.
    pieceOf('number', numbers, takesAllNumbers, (one) => (isNumber(one) ? one.value : one.time.ms - 2 * one.sign)),
    ...(isJson ? [] : (['instant', 'plainDate', 'plainDateTime'] as const)).map((kind) =>
      pieceOf(
        kind,
        allOf(kind),
        true,
        ({ time }) => new TimePlace(kind, BigInt(time.ms) * 1_000_000n + BigInt(time.nanos)),
      ),
    ),
  ];
  const holds = (rowKey: Uint8Array): boolean => {
    const field = decodeField(rowKey, before.length)?.field;
    return limits.every(({ compare, isIncluded, sign }) => {
      const order = sign * compare(field);
      return order > 0 || (order === 0 && isIncluded);
    });
  };
  const meetsLowNumbers = !takesAllNumbers && !limits.some((limit) => isNumber(limit) && limit.sign > 0);
  const lowNumbers = meetsLowNumbers ? within(allOf('number'), { gt: -Infinity, lt: leastTimeNumber }) : undefined;
  return { pieces: pieces.sort((left, right) => compareKeys(left.start, right.start)), holds, lowNumbers };
}

/** The rows whose field behind `first` is a string that begins with `low`, with `high`, or with something between them. */
export function spanOfBeginnings(rows: IndexRows, first: readonly RowField[], low: string, high: string): Span {
  const [from, to] = rows.kinds[first.length]?.descending === true ? [high, low] : [low, high];
  return { start: rows.keyOfBeginning(from, first), end: prefixEnd(rows.keyOfBeginning(to, first)) };
}

/**
 * The rows whose first field begins with `prefix`, by its characters. The string of a time lies at its form in UTC, which is less than two
 * days away, and only its entry tells how it begins.
 */
export function beginningOf(rows: IndexRows, prefix: string): Span & { admits?: (parts: Row['parts']) => boolean } {
  const own = spanOfBeginnings(rows, [], prefix, prefix);
  const days = rows.mayDisplaceTimes && mayBeginTime(prefix) ? daysAround(prefix) : undefined;
  if (days === undefined) return own;
  const near = spanOfBeginnings(rows, [], ...days);
  const folded = rows.kinds[0]?.ignoreCase === true ? foldCase : String;
  const beginning = folded(prefix);
  return {
    start: compareKeys(near.start, own.start) < 0 ? near.start : own.start,
    end: compareKeys(near.end, own.end) > 0 ? near.end : own.end,
    admits: ([field]) => typeof field === 'string' && folded(field).startsWith(beginning),
  };
}

/** The first and the last day in UTC of the times whose strings may have this beginning; `undefined` if there are none. */
function daysAround(beginning: string): readonly [string, string] | undefined {
  if (/^[+-]/.test(beginning)) return utcFormBounds;
  const dayOf = (filler: string, margin: number): string | undefined => {
    const [, year, month, day] = /^(\d{4})-(\d\d)-(\d\d)/.exec(beginning + filler.slice(beginning.length)) ?? [];
    if (year === undefined) return undefined;
    const upTo = (most: number, digits = '') => Math.max(1, Math.min(most, Number(digits)));
    const days = daysSince1970(Number(year), upTo(12, month), upTo(31, day)) + margin;
    return utcFormOf({ ms: days * dayMs, nanos: 0 }).slice(0, 10);
  };
  const [low, high] = [dayOf('0000-00-00', -1), dayOf('9999-99-99', 1)];
  return low === undefined || high === undefined ? undefined : [low, high];
}
