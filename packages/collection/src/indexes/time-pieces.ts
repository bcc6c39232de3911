// A limit that is a time matches every field that is a time, as it does in `where`. Those fields are of five kinds, and so lie in five pieces
// of an index. Texts sort by their characters, so their piece is a little wider than the limits, and each of its rows is tested.

import { prefixEnd } from '@flotilla/region';
import type { Comparable, RowField, Time } from '@flotilla/txn-format';
import {
  comparisonWith,
  decodeField,
  type IndexRows,
  type TimeKind,
  TimePlace,
  timeOfLimit,
} from '@flotilla/txn-format';
import type { Comparisons } from '../entries/key-range.ts';
import { comparisons, overlapOf, type Span, spanOfKind, spanOfParts } from '../entries/part-bounds.ts';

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
}

const dayMs = 86_400_000;
const [firstMs, lastMs] = [Date.parse('0000-01-01T00:00Z'), Date.parse('9999-12-31T23:59Z')];
const timeKinds: readonly TimeKind[] = ['instant', 'plainDate', 'plainDateTime'];
const orders = {
  gt: (order: number) => order > 0,
  gte: (order: number) => order >= 0,
  lt: (order: number) => order < 0,
  lte: (order: number) => order <= 0,
};

/** Selects by the field that follows `first`. Each of the given limits is a time. JSON has only numbers and texts. */
export function timeSelectionOf(
  rows: IndexRows,
  first: readonly RowField[],
  range: Comparisons<Comparable>,
  isJson: boolean,
): TimeSelection {
  const { descending = false, ignoreCase = false } = rows.kinds[first.length] ?? {};
  const before = rows.keyOf(first);
  const limits = comparisons.flatMap((name) => {
    const limit = range[name];
    if (limit === undefined) return [];
    return {
      name,
      limit,
      isLow: name.startsWith('gt'),
      time: timeOfLimit(limit) as Time,
      compare: comparisonWith(limit),
    };
  });
  type Limit = (typeof limits)[number];
  /** `spanOf` gives the rows at a limit. */
  const within = (whole: Span, spanOf: (limit: Limit) => Span, isExact = false): Span =>
    limits.reduce((span, limit) => {
      const at = spanOf(limit);
      const isIncluded = !isExact || limit.name.endsWith('e');
      if (limit.isLow !== descending) return overlapOf(span, { start: isIncluded ? at.start : at.end, end: span.end });
      return overlapOf(span, { start: span.start, end: isIncluded ? at.end : at.start });
    }, whole);
  const spanOfField = (field: RowField | TimePlace) => spanOfParts(rows.keyOf([...first, field]));
  const spanOfTexts = (from: string, to: string): Span => {
    const [low, high] = (descending ? [to, from] : [from, to]).map((text) => rows.keyOfBeginning(text, first));
    return { start: low as Uint8Array, end: prefixEnd(high as Uint8Array) };
  };
  // The rows of an earlier release tell nothing of their texts.
  const isUtc = rows.index.hasOnlyUtcTexts === true && !ignoreCase;
  const texts = within(spanOfTexts('0', '9'), ({ isLow, time }) => {
    const beginning = beginningAt(time.ms, isLow, isUtc);
    return spanOfTexts(beginning, beginning);
  });
  const areTextsLikely = isJson || typeof limits[0]?.limit === 'string';
  const numbers = within(spanOfKind(before, 'number', descending), ({ isLow, time }) =>
    spanOfField(time.ms + (isLow ? -1 : 1)),
  );
  const pieces: Piece[] = [
    { ...texts, isExact: false, isLikely: areTextsLikely },
    { ...numbers, isExact: false, isLikely: false },
  ];
  // A year with a sign.
  if (!isUtc) pieces.push({ ...spanOfTexts('+', '-'), isExact: false, isLikely: false });
  for (const kind of isJson ? [] : timeKinds) {
    const placeOf = ({ ms, nanos }: Time) => new TimePlace(kind, BigInt(ms) * 1_000_000n + BigInt(nanos));
    const span = within(spanOfKind(before, kind, descending), ({ time }) => spanOfField(placeOf(time)), true);
    pieces.push({ ...span, isExact: true, isLikely: kind === 'instant' && !areTextsLikely });
  }
  const holds = (rowKey: Uint8Array): boolean => {
    const field = decodeField(rowKey, before.length)?.field;
    return limits.every(({ compare, name }) => orders[name](compare(field)));
  };
  return { pieces: pieces.sort((left, right) => Buffer.compare(left.start, right.start)), holds };
}

/** What the first or the last text begins with that may be a time beyond a limit. An offset moves a text by less than a day. */
function beginningAt(ms: number, isLow: boolean, isUtc: boolean): string {
  // A day may end with 24:00.
  const margin = isUtc ? 0 : isLow ? -dayMs - 1 : dayMs;
  const text = new Date(Math.min(lastMs, Math.max(firstMs, ms + margin))).toISOString();
  // A day without a time stands for its midnight.
  return text.slice(0, !isUtc || (isLow && text.includes('T00:00')) ? 10 : 16);
}
