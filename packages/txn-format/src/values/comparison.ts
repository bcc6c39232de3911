// Whether one field equals a value of a condition, or lies beyond a limit. The manual has these rules as a table, in `queries.md`.
import { type Comparable, type Kind, kindOf } from './kind.ts';
import { compareWithin, identityOf } from './order.ts';
import { compareTimes, type Time, timeOfField, timeOfLimit } from './time.ts';

/** Makes the function that is below, at or above 0, as a field lies before, at or behind a limit. It gives NaN for a field of another kind. */
export function comparisonWith(limit: Comparable): (field: unknown) => number {
  const time = timeOfLimit(limit);
  if (time !== undefined) {
    return (field) => {
      const found = timeOfField(field);
      return found === undefined ? Number.NaN : compareTimes(found, time);
    };
  }
  const kind = kindOf(limit) as Kind;
  return (field) => (kindOf(field) === kind ? compareWithin(kind, field, limit) : Number.NaN);
}

/** Makes the function that tells whether `comparisonWith` one of some values is 0 for a field. Null stands for null and for a missing field. */
export function equalityWith(values: readonly (Comparable | null)[]): (field: unknown) => boolean {
  const primitives = new Set<unknown>();
  const objects = new Set<string>();
  const times = new Set<string>();
  for (const value of values) {
    const time = timeOfLimit(value);
    if (time !== undefined) times.add(textOf(time));
    else if (typeof value === 'object' && value !== null) objects.add(identityOf(value));
    else primitives.add(value).add(twinOf(value));
  }
  return (field) => {
    if (primitives.has(field ?? null)) return true;
    if (objects.size > 0 && typeof field === 'object' && objects.has(identityOf(field))) return true;
    const time = times.size > 0 ? timeOfField(field) : undefined;
    return time !== undefined && times.has(textOf(time));
  };
}

/** The bigint that equals a number, or the reverse. Otherwise the value itself. */
function twinOf(value: unknown): unknown {
  if (Number.isInteger(value)) return BigInt(value as number);
  return typeof value === 'bigint' && compareWithin('number', value, Number(value)) === 0 ? Number(value) : value;
}

function textOf({ ms, nanos }: Time): string {
  return `${ms} ${nanos}`;
}
