// Which values are times. Conditions, groups and the tools all read a time here.
import { types } from 'node:util';
import { type Comparable, kindOf, type OrderedTemporal } from './kind.ts';
import { nanosecondsOf } from './order.ts';
import { type Time, timeOfNanoseconds, timeOfText } from './time-text.ts';

/** The lowest number that is a time, in March 1973. As Unix seconds it lies in the year 5138, so a lower number may count either unit. */
export const leastTimeNumber = 1e11;

/** Ends the message that refuses a lower number where a time is expected. */
export const lowNumberReason =
  'a number below 1e11, which may be Unix seconds and is no time; store Unix milliseconds, or compare the field with a number';

const firstMs = Date.parse('0000-01-02T00:00Z');
const lastMs = Date.parse('9999-12-30T00:00Z');

/** Whether the year of these Unix milliseconds has four digits in every zone. */
export function hasOrdinaryYear(ms: number): boolean {
  return ms >= firstMs && ms <= lastMs;
}

/** Whether a field is a finite number below `leastTimeNumber`. */
export function isLowNumber(field: unknown): boolean {
  return (Number.isFinite(field) || typeof field === 'bigint') && (field as number) < leastTimeNumber;
}

/** The time of a Date, of a Temporal value with a day, of a string of ISO 8601, or of Unix milliseconds from `leastTimeNumber` to the year 9999. */
export function timeOfField(field: unknown): Time | undefined {
  const kind = kindOf(field);
  switch (kind) {
    case 'string':
      return timeOfText(field as string);
    case 'number':
      return (field as number) < leastTimeNumber ? undefined : timeOfMilliseconds(Number(field));
    case 'instant':
    case 'plainDate':
    case 'plainDateTime':
      if (types.isDate(field)) return { ms: field.getTime(), nanos: 0, isLocal: false };
      return timeOfNanoseconds(nanosecondsOf(field as OrderedTemporal), kind !== 'instant');
    default:
      return undefined;
  }
}

/** The time of Unix milliseconds in the years 0 to 9999. */
export function timeOfMilliseconds(number: number): Time | undefined {
  const ms = Math.floor(number);
  if (!hasOrdinaryYear(ms)) return undefined;
  return { ms, nanos: Math.min(999_999, Math.round((number - ms) * 1e6)), isLocal: false };
}

/**
 * As `timeOfField`, for a value of a condition that matches nothing but times. A number also matches all other numbers, and a string without
 * minutes all other strings.
 */
export function timeOfLimit(limit: Comparable | null): Time | undefined {
  return typeof limit === 'object' || (typeof limit === 'string' && limit.includes(':'))
    ? timeOfField(limit)
    : undefined;
}

/** Below, at or above 0, as a time lies before, at or behind another. A local time counts as UTC. */
export function compareTimes(left: Time, right: Time): number {
  return left.ms - right.ms || left.nanos - right.nanos;
}
