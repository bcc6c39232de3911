// Which values are times. Conditions, groups and the tools all read a time here.
import { types } from 'node:util';
import { type Comparable, kindOf, type OrderedTemporal } from './kind.ts';
import { daysSince1970, nanosecondsOf } from './order.ts';

/** A time to the nanosecond. */
export interface Time {
  /** Whole Unix milliseconds. */
  readonly ms: number;
  /** From 0 to 999,999. */
  readonly nanos: number;
  /** Whether the value names no offset or zone. Then `ms` is what it would be in UTC. */
  readonly isLocal: boolean;
}

const dayMs = 86_400_000;
const firstMs = Date.parse('0000-01-02T00:00Z');
const lastMs = Date.parse('9999-12-30T00:00Z');

/** A day, and perhaps a time of day with an offset (PostgreSQL writes `+01`, and `strftime` `+0100`), a zone and a calendar. */
const isoTime =
  /^(\d{4}|[+-]\d{6})-(\d\d)-(\d\d)(?:[Tt ](\d\d):(\d\d)(?::(\d\d)(?:[.,](\d+))?)?(?:([Zz])|([+-])(\d\d)(?::?(\d\d)(?::(\d\d))?)?)?(\[!?[\w+:/.-]+\])?)?(?:\[!?u-ca=[\w-]+\])?$/;

/** Since this year all zones have offsets of whole minutes. The text of an earlier ZonedDateTime has a rounded one. */
const firstYearOfWholeMinutes = 1973;

/** Whether the year of these Unix milliseconds has four digits in every zone. */
export function hasOrdinaryYear(ms: number): boolean {
  return ms >= firstMs && ms <= lastMs;
}

/** The time of a Date, of a Temporal value with a day, of a text of ISO 8601, or of Unix milliseconds in the years 0 to 9999. */
export function timeOfField(field: unknown): Time | undefined {
  const kind = kindOf(field);
  switch (kind) {
    case 'string':
      return timeOfText(field as string, false);
    case 'number': {
      const ms = Math.floor(Number(field));
      if (!hasOrdinaryYear(ms)) return undefined;
      return { ms, nanos: Math.min(999_999, Math.round((Number(field) - ms) * 1e6)), isLocal: false };
    }
    case 'instant':
    case 'plainDate':
    case 'plainDateTime':
      if (types.isDate(field)) return { ms: field.getTime(), nanos: 0, isLocal: false };
      return timeOfNanoseconds(nanosecondsOf(field as OrderedTemporal), kind !== 'instant');
    default:
      return undefined;
  }
}

/** As `timeOfField`, for what a condition compares with. There a number stays a number, and a text without a time of day stays a text. */
export function timeOfLimit(limit: Comparable | null): Time | undefined {
  if (typeof limit === 'string') return timeOfText(limit, true);
  return typeof limit === 'object' ? timeOfField(limit) : undefined;
}

/** Below, at or above 0, as a time lies before, at or behind another. A local time counts as UTC. */
export function compareTimes(left: Time, right: Time): number {
  return left.ms - right.ms || left.nanos - right.nanos;
}

function timeOfText(text: string, needsTimeOfDay: boolean): Time | undefined {
  const parts = isoTime.exec(text);
  if (parts === null || (needsTimeOfDay && parts[4] === undefined)) return undefined;
  const [year, month, day] = [Number(parts[1]), Number(parts[2]), Number(parts[3])];
  const isLocal = parts[8] === undefined && parts[9] === undefined;
  if (parts[13] !== undefined && (isLocal || year < firstYearOfWholeMinutes)) return timeInZone(text);
  const days = daysSince1970(year, month, day);
  if (month < 1 || month > 12 || day < 1 || (day > 28 && days >= daysSince1970(year, month + 1, 1))) return undefined;
  const clockMs = msOfClock(parts[4], parts[5], parts[6]);
  const offsetMs = msOfClock(parts[10], parts[11], parts[12]);
  const fraction = parts[7] === undefined ? 0 : Number(parts[7].slice(0, 9).padEnd(9, '0'));
  // ISO 8601 has 24:00 for the end of a day.
  if (!(clockMs + Math.sign(fraction) <= dayMs && offsetMs < dayMs)) return undefined;
  const ms = days * dayMs + clockMs + Math.floor(fraction / 1e6) + (parts[9] === '-' ? offsetMs : -offsetMs);
  return { ms, nanos: fraction % 1e6, isLocal };
}

/** NaN for what no clock shows. A leap second counts as the second before it, as in Temporal. */
function msOfClock(hours = '0', minutes = '0', seconds = '0'): number {
  if (Number(minutes) > 59 || Number(seconds) > 60) return Number.NaN;
  return ((Number(hours) * 60 + Number(minutes)) * 60 + Math.min(59, Number(seconds))) * 1_000;
}

function timeInZone(text: string): Time | undefined {
  try {
    return timeOfNanoseconds(Temporal.ZonedDateTime.from(text).epochNanoseconds, false);
  } catch {
    return undefined;
  }
}

function timeOfNanoseconds(nanoseconds: bigint, isLocal: boolean): Time {
  const nanos = ((nanoseconds % 1_000_000n) + 1_000_000n) % 1_000_000n;
  return { ms: Number((nanoseconds - nanos) / 1_000_000n), nanos: Number(nanos), isLocal };
}
