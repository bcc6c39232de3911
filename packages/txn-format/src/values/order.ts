// One order of all values: by kind, and within a kind by value. What has no kind counts as null, and comes first.
// A string of ISO 8601 sorts by its form in UTC, so two spellings of one time are equal.
import { types } from 'node:util';
import { type Kind, kindOf, kinds, type OrderedTemporal, temporalNameOf } from './kind.ts';
import { daysSince1970, sortedTextOf } from './time-text.ts';

/** Below, at or above 0, as a value lies before, at or behind another. */
export function compareValues(left: unknown, right: unknown): number {
  const kind = kindOf(left);
  const other = kindOf(right);
  if (kind !== other) return Math.sign(rankOf(kind) - rankOf(other));
  return kind === undefined ? 0 : compareWithin(kind, left, right);
}

/** As `compareValues`, for two values of this kind. */
export function compareWithin(kind: Kind, left: unknown, right: unknown): number {
  switch (kind) {
    case 'number':
    case 'boolean':
      // JavaScript compares a number with a bigint exactly.
      return signOf(left as number, right as number);
    case 'string':
      return compareCodePoints(sortedTextOf(left as string), sortedTextOf(right as string));
    case 'bytes':
      return Buffer.compare(left as Uint8Array, right as Uint8Array);
    default:
      if (types.isDate(left) && types.isDate(right)) return signOf(left.getTime(), right.getTime());
      return signOf(nanosecondsOf(left as OrderedTemporal), nanosecondsOf(right as OrderedTemporal));
  }
}

/** A text that two values share exactly if `compareValues` finds them equal. */
export function identityOf(value: unknown): string {
  const kind = kindOf(value);
  switch (kind) {
    case undefined:
      return '';
    case 'string':
      return `"${sortedTextOf(value as string)}`;
    case 'number':
      return `#${Number.isInteger(value) && !Number.isSafeInteger(value) ? BigInt(value as number) : value}`;
    case 'boolean':
      return String(value);
    case 'bytes':
      return `x${Buffer.from(value as Uint8Array).toString('latin1')}`;
    default:
      return `${kind} ${nanosecondsOf(value as OrderedTemporal)}`;
  }
}

/** The place of a valid Date or a Temporal value within its kind: since 1970, where a plain one counts as UTC, or for a PlainTime since midnight. */
export function nanosecondsOf(value: Date | OrderedTemporal): bigint {
  if (types.isDate(value)) return BigInt(value.getTime()) * 1_000_000n;
  const name = temporalNameOf(value);
  if (name === 'Instant' || name === 'ZonedDateTime') return (value as Temporal.Instant).epochNanoseconds;
  if (name === 'PlainTime') return sinceMidnight(value as Temporal.PlainTime);
  // The first and the last PlainDate lie beyond the instants, so the days are counted.
  const { day, month, year } = (value as Temporal.PlainDate).withCalendar('iso8601');
  const midnight = BigInt(daysSince1970(year, month, day)) * 86_400_000_000_000n;
  return name === 'PlainDate' ? midnight : midnight + sinceMidnight(value as Temporal.PlainDateTime);
}

function sinceMidnight(time: Temporal.PlainTime | Temporal.PlainDateTime): bigint {
  const ms = ((time.hour * 60 + time.minute) * 60 + time.second) * 1_000 + time.millisecond;
  return BigInt((ms * 1_000 + time.microsecond) * 1_000 + time.nanosecond);
}

function rankOf(kind: Kind | undefined): number {
  return kind === undefined ? -1 : kinds.indexOf(kind);
}

function signOf<Value>(left: Value, right: Value): number {
  return left < right ? -1 : Number(left > right);
}

/** The order of UTF-8, and so of keys. The operator `<` would put an emoji before U+FFFF. */
function compareCodePoints(left: string, right: string): number {
  const shared = Math.min(left.length, right.length);
  let at = 0;
  while (at < shared && left.charCodeAt(at) === right.charCodeAt(at)) at += 1;
  if (at === shared) return signOf(left.length, right.length);
  // The first difference may lie in the second half of a surrogate pair.
  const byPair = at === 0 ? 0 : signOf(left.codePointAt(at - 1), right.codePointAt(at - 1));
  return byPair || signOf(left.codePointAt(at), right.codePointAt(at));
}
