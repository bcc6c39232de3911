// A value of Temporal has no properties. So Node's `inspect` prints none of its content, and `isDeepStrictEqual` takes any two of a class
// for equal. Whatever shows or compares a user's value goes through this file.
import { inspect, isDeepStrictEqual, types } from 'node:util';
import { isPlainObject } from '@flotilla/runtime';
import { durationUnits, type KeptTemporalName, keptTemporalNameOf } from '@flotilla/txn-format';

/** What the `from` of its class makes the same value of: its text, or for a Duration whose text would change its units, those units. */
export function temporalOperandOf(value: object): string | Record<string, number> {
  const text = String(value);
  if (keptTemporalNameOf(value) !== 'Duration') return text;
  const [duration, ofText] = [value as Temporal.Duration, Temporal.Duration.from(text)];
  if (durationUnits.every((unit) => duration[unit] === ofText[unit])) return text;
  return Object.fromEntries(durationUnits.flatMap((unit) => (duration[unit] === 0 ? [] : [[unit, duration[unit]]])));
}

/** The inverse of `temporalOperandOf`; `undefined` for an operand that the class does not take. */
export function temporalOf(name: KeptTemporalName, operand: unknown): object | undefined {
  // `from` would pass over a misspelled unit.
  const isUnit = (unit: string): boolean => (durationUnits as readonly string[]).includes(unit);
  const areUnits = name === 'Duration' && isPlainObject(operand) && Object.keys(operand).every(isUnit);
  try {
    return typeof operand === 'string' || areUnits ? Temporal[name].from(operand as string) : undefined;
  } catch {
    return undefined;
  }
}

/** Stands for a value of Temporal, as the JavaScript that makes it. */
class TemporalText {
  readonly text: string;

  constructor(name: KeptTemporalName, value: object) {
    const operand = inspect(temporalOperandOf(value), { breakLength: Number.POSITIVE_INFINITY, compact: true });
    this.text = `Temporal.${name}.from(${operand})`;
  }

  [inspect.custom](): string {
    return this.text;
  }
}

/** A value for `inspect`, in which each value of Temporal prints as `Temporal.PlainDate.from('2024-05-01')`. Only what holds one is copied. */
export function withTemporalTexts(value: unknown, depth = 1_000, outer = new Set<object>()): unknown {
  if (typeof value !== 'object' || value === null || outer.has(value)) return value;
  const name = keptTemporalNameOf(value);
  if (name !== undefined) return new TemporalText(name, value);
  const parts = depth > 0 ? partsOf(value) : [];
  outer.add(value);
  const texts = parts.map((part) => withTemporalTexts(part, depth - 1, outer));
  outer.delete(value);
  if (texts.every((text, at) => Object.is(text, parts[at]))) return value;
  if (Array.isArray(value)) return texts;
  if (types.isSet(value)) return new Set(texts);
  if (types.isMap(value)) return new Map(value.keys().map((_, at) => [texts[2 * at], texts[2 * at + 1]]));
  return Object.fromEntries(Object.keys(value).map((key, at) => [key, texts[at]]));
}

/** As `isDeepStrictEqual`, which also tells values of Temporal apart. */
export function isSameValue(one: unknown, other: unknown): boolean {
  if (!isDeepStrictEqual(one, other)) return false;
  if (typeof one !== 'object' || one === other) return true;
  const texts = withTemporalTexts(one);
  return texts === one || isDeepStrictEqual(texts, withTemporalTexts(other));
}

/** The keys and values of a Map alternate. */
function partsOf(value: object): unknown[] {
  if (Array.isArray(value)) return value;
  if (types.isSet(value)) return [...value];
  if (types.isMap(value)) return [...value].flat();
  return isPlainObject(value) ? Object.values(value) : [];
}
