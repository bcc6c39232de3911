// Whether one field equals a value of a condition, or lies beyond a limit. The manual has these rules as a table, in `queries.md`.
//
// Invariant: for a field and a value of one kind, the result is that of `compareValues`, or NaN.
import { type Comparable, type Kind, kindOf } from './kind.ts';
import { compareWithin, identityOf } from './order.ts';
import { compareTimes, timeOfField, timeOfLimit } from './time.ts';
import { sortedTextOf, utcFormOf } from './time-text.ts';

/** Makes the function that is below, at or above 0, as a field lies before, at or behind a limit. It returns NaN for a field of another kind. */
export function comparisonWith(limit: Comparable): (field: unknown) => number {
  const kind = kindOf(limit) as Kind;
  const time = timeOfField(limit);
  if (time === undefined) return (field) => (kindOf(field) === kind ? compareWithin(kind, field, limit) : Number.NaN);
  const asTime = (field: unknown): number => {
    const found = timeOfField(field);
    return found === undefined ? Number.NaN : compareTimes(found, time);
  };
  if (timeOfLimit(limit) !== undefined) return asTime;
  return (field) => (kindOf(field) === kind ? compareWithin(kind, field, limit) : asTime(field));
}

/** Makes the function that tells whether `comparisonWith` one of some values is 0 for a field. Null stands for null and for a missing field. */
export function equalityWith(values: readonly (Comparable | null)[]): (field: unknown) => boolean {
  const primitives = new Set<unknown>();
  const objects = new Set<string>();
  /** The forms of the times in UTC, and their milliseconds, by which most fields are ruled out sooner. */
  const forms = new Set<string>();
  const milliseconds = new Set<number>();
  for (const value of values) {
    const time = timeOfField(value);
    if (time !== undefined) {
      forms.add(utcFormOf(time));
      milliseconds.add(time.ms);
    }
    if (typeof value !== 'object' || value === null) primitives.add(value).add(twinOf(value));
    else if (time === undefined) objects.add(identityOf(value));
  }
  return (field) => {
    if (primitives.has(field ?? null)) return true;
    if (objects.size > 0 && typeof field === 'object' && objects.has(identityOf(field))) return true;
    if (forms.size === 0) return false;
    if (typeof field === 'string') return forms.has(sortedTextOf(field));
    const time = timeOfField(field);
    return time !== undefined && milliseconds.has(time.ms) && forms.has(utcFormOf(time));
  };
}

/** The bigint that equals a number, or the reverse. Otherwise the value itself. */
function twinOf(value: unknown): unknown {
  if (Number.isInteger(value)) return BigInt(value as number);
  return typeof value === 'bigint' && compareWithin('number', value, Number(value)) === 0 ? Number(value) : value;
}
