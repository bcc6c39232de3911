// What ranges of keys and of indexes share: `equals`, the comparisons of the next part, and the refusal of bounds that cannot work.
import { types } from 'node:util';
import { compareKeys } from '@flotilla/region';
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

/**
 * The part of `whole` that meets the comparisons. `spanOf` gives the keys in which the compared part has a value.
 *
 * @throws {TransactionError} with code `invalidArgument` for limits of different kinds, between which the meant values cannot lie.
 */
export function compared(
  whole: Span,
  range: Comparisons<unknown>,
  spanOf: (name: string, part: unknown) => Span,
  isDescending = false,
): Span {
  let { end, start } = whole;
  let kind: string | undefined;
  for (const name of comparisons) {
    const part = range[name];
    if (part === undefined) continue;
    const equal = spanOf(name, part);
    if (part !== null) kind ??= kindOf(part);
    if (part !== null && kindOf(part) !== kind)
      throw invalid(`${name}: expected ${kind} as in the other limit, got ${shown(part)}`);
    const isIncluded = name === 'gte' || name === 'lte';
    if (name.startsWith('gt') !== isDescending) {
      const low = isIncluded ? equal.start : equal.end;
      if (compareKeys(low, start) > 0) start = low;
    } else {
      const high = isIncluded ? equal.end : equal.start;
      if (compareKeys(high, end) < 0) end = high;
    }
  }
  return { start, end };
}

/** The kind of a part, for a message. */
export function kindOf(part: unknown): string {
  if (typeof part !== 'object') return `a ${typeof part}`;
  return types.isDate(part) ? 'a Date' : 'bytes';
}

/** Whether a field is of a kind that JSON cannot hold. */
export function isBeyondJson(field: unknown): boolean {
  return field !== null && (typeof field === 'object' || typeof field === 'bigint');
}

/** Refuses `start`, `after` or `end` at a key that lacks the first parts of the range. `place` names the collection or index. */
export function refuseOutside(parts: Span, name: string, key: Uint8Array, place: () => string): void {
  if (compareKeys(key, parts.start) >= 0 && compareKeys(key, parts.end) < 0) return;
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
