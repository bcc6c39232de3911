// What ranges of keys and of indexes share: `equals`, the comparisons of the next part, and the refusal of bounds that cannot work.
import { compareKeys, prefixEnd, successorOf } from '@flotilla/region';
import { bytesOfKind, type Kind, kindOf, timeOfField } from '@flotilla/txn-format';
import { invalid, shown } from '../call-options.ts';
import type { Comparisons } from './key-range.ts';

/** The bounds that name parts. */
type PartBounds = Comparisons<unknown> & { readonly equals?: unknown; readonly prefix?: unknown };

/** The stored keys from `start`, included, to `end`, excluded. */
export interface Span {
  readonly start: Uint8Array;
  readonly end: Uint8Array;
}

/** The names of `Comparisons`. */
export const comparisons = ['gt', 'gte', 'lt', 'lte'] as const;

/** No part begins with this byte, and only a longer last part goes on with it. */
const behindParts = Uint8Array.of(0xff);

/** The keys that have the parts of `key`, and maybe further ones. */
export function spanOfParts(key: Uint8Array): Span {
  return { start: key, end: Buffer.concat([key, behindParts]) };
}

/** The keys in which a part of one kind follows the parts of `before`. */
export function spanOfKind(before: Uint8Array, kind: Kind | 'bigint', isDescending = false): Span {
  const [first, end] = bytesOfKind(kind, isDescending);
  return { start: Buffer.concat([before, Uint8Array.of(first)]), end: Buffer.concat([before, Uint8Array.of(end)]) };
}

/** The keys that two spans share. The start may lie behind the end. */
export function overlapOf(one: Span, other: Span): Span {
  return {
    start: compareKeys(other.start, one.start) > 0 ? other.start : one.start,
    end: compareKeys(other.end, one.end) < 0 ? other.end : one.end,
  };
}

/** Whether a key lies in a span. */
export function isWithin({ end, start }: Span, key: Uint8Array): boolean {
  return compareKeys(key, start) >= 0 && compareKeys(key, end) < 0;
}

/** Whether a span has no key. */
export function isEmptySpan({ end, start }: Span): boolean {
  return compareKeys(start, end) >= 0;
}

/** The parts in an argument, which may be a single one by itself. */
export function partsIn(argument: unknown): readonly unknown[] {
  return Array.isArray(argument) ? argument : [argument];
}

/**
 * The parts that `equals` names; `undefined` for a range without `equals`. `noun` is what errors call a part.
 *
 * @throws {TransactionError} with code `invalidArgument` for an `equals` or a `prefix` that would select every entry, and for a `prefix` that is in the way.
 */
export function equalParts(range: PartBounds, noun: 'field' | 'part'): readonly unknown[] | undefined {
  const name = 'equals' in range ? 'equals' : comparisons.find((one) => range[one] !== undefined);
  if (name !== undefined && range.prefix !== undefined) throw invalid(`${name}: cannot be combined with prefix`);
  if (Array.isArray(range.prefix) && range.prefix.length === 0)
    throw invalid('prefix: an empty tuple would select every entry; leave prefix out if that is meant');
  if (name !== 'equals') return undefined;
  const parts = partsIn(range.equals);
  if (range.equals !== undefined && parts.length > 0) return parts;
  throw invalid(`equals: expected a ${noun} or an array of ${noun}s, got ${shown(range.equals)}`);
}

/** Where the values of one part lie, among the keys that have the same parts before it. */
export interface PartPlaces {
  /** The keys in which the part has a value. `name` is that of the bound, for errors. */
  readonly spanOf: (name: string, part: unknown) => Span;
  /** The keys in which the part has the kind of a value that is not null. */
  readonly kindSpanOf: (part: unknown) => Span;
  readonly isDescending?: boolean | undefined;
}

const kindNames: Record<Kind, string> = {
  bytes: 'bytes',
  string: 'a string',
  number: 'a number',
  boolean: 'a boolean',
  instant: 'a time',
  plainDate: 'a time',
  plainDateTime: 'a time',
  plainTime: 'a PlainTime',
};

/**
 * The part of `whole` that meets the comparisons. A limit matches only parts of its own kind, except that null is lower than all of them.
 *
 * @throws {TransactionError} with code `invalidArgument` for limits of different kinds, between which no value lies.
 */
export function compared(
  whole: Span,
  range: Comparisons<unknown>,
  { isDescending = false, kindSpanOf, spanOf }: PartPlaces,
): Span {
  let span = whole;
  for (const name of comparisons) {
    const part = range[name];
    if (part === undefined) continue;
    const equal = spanOf(name, part);
    const isIncluded = name === 'gte' || name === 'lte';
    const { end, start } = part === null ? whole : kindSpanOf(part);
    if (name.startsWith('gt') !== isDescending)
      span = overlapOf(span, { start: isIncluded ? equal.start : equal.end, end });
    else span = overlapOf(span, { start, end: isIncluded ? equal.end : equal.start });
  }
  refuseMixedKinds(range);
  return span;
}

/** @throws {TransactionError} with code `invalidArgument`. With `hasTimes`, a string or a number that is a time also goes with other times. */
export function refuseMixedKinds(range: Comparisons<unknown>, hasTimes = false): void {
  let possible: string[] | undefined;
  for (const name of comparisons) {
    const part = range[name];
    const kind = kindOf(part);
    if (kind === undefined) continue;
    const own = hasTimes && timeOfField(part) ? [kindNames[kind], kindNames.instant] : [kindNames[kind]];
    const shared = possible?.filter((one) => own.includes(one)) ?? own;
    if (shared.length === 0)
      throw invalid(`${name}: expected ${possible?.[0]} as in the other limit, got ${shown(part)}`);
    possible = shared;
  }
}

/** A `start`, `after` or `end` that is meant as a limit of its last part. */
export interface OpenBound {
  readonly isEnd: boolean;
  readonly last: unknown;
  /** The key of the parts before the last. */
  readonly before: Uint8Array;
  /** The keys in which the last part has the kind of the bound's. */
  readonly kind: Span;
}

/**
 * A range that is open on the other side of a bound's last part ends where that part's kind does. Programs write `''`, a boolean and the
 * infinities for the lowest or the highest of all values, so those reach every kind.
 */
export function withinKind(span: Span, { before, isEnd, kind, last }: OpenBound): Span {
  if (last === '' || typeof last === 'boolean' || (typeof last === 'number' && !Number.isFinite(last))) return span;
  const all = spanOfParts(before);
  const isOpen = isEnd
    ? [all.start, successorOf(all.start)].some((key) => compareKeys(span.start, key) === 0)
    : [all.end, prefixEnd(before)].some((key) => compareKeys(span.end, key) === 0);
  return isOpen ? overlapOf(span, kind) : span;
}

/** Refuses `start`, `after` or `end` at a key that lacks the first parts of the range. `place` names the collection or index. */
export function refuseOutside(parts: Span, name: string, key: Uint8Array, place: () => string): void {
  if (isWithin(parts, key)) return;
  throw invalid(
    `in a range of ${place()}, ${name} does not begin with the values of equals or prefix, and so excludes all entries or none; ` +
      'to limit what follows those values, write { equals, gte, lt }',
  );
}

/** The same for a `prefix` that is the beginning of a text. Programs write `after: ''` beside that, so only a bound that leaves nothing counts. */
export function refuseDisjoint(beginning: Span, name: string, key: Uint8Array, place: () => string): void {
  if (name === 'end' ? compareKeys(key, beginning.start) >= 0 : compareKeys(key, beginning.end) < 0) return;
  throw invalid(
    `in a range of ${place()}, ${name} does not begin with the prefix, and so excludes all entries; write the prefix before it`,
  );
}
