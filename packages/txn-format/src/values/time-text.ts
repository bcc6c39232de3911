// Strings of ISO 8601: the time that one names, and the form in which it sorts among the other strings.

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
/** The limit of a Date, in both directions. */
const maxMs = 8.64e15;
const [firstMs, lastMs] = [Date.parse('0000-01-01T00:00Z'), Date.parse('9999-12-31T23:59:59.999Z')];

/** A day, and perhaps an hour, or a time of day with an offset (PostgreSQL writes `+01`, and `strftime` `+0100`), a zone and a calendar. */
const isoTime =
  /^(\d{4}|[+-]\d{6})-(\d\d)-(\d\d)(?:[Tt ](\d\d):(\d\d)(?::(\d\d)(?:[.,](\d+))?)?(?:([Zz])|([+-])(\d\d)(?::?(\d\d)(?::(\d\d))?)?)?(\[!?[\w+:/.-]+\])?|[Tt](\d\d))?(?:\[!?u-ca=[\w-]+\])?$/;
/** A string of this shape is its own form in UTC, whether or not the calendar has its day. */
const inUtcForm = /^\d{4}-\d\d-\d\d(?:T(?!00:00:00\.000)(?:[01]\d|2[0-3]):\d\d:[0-5]\d\.\d\d\dZ)?$/;
const beginningOfTime = /^(?:\d{1,4}$|\d{4}-|[+-](?:\d{0,6}$|\d{6}-))/;
const exactDigits = 23;
const hyphen = 45;

/** Since this year all zones have offsets of whole minutes. The text of an earlier ZonedDateTime has a rounded one. */
const firstYearOfWholeMinutes = 1973;

/** The form of every time begins with one of these two, or lies between them. */
export const utcFormBounds = ['0000-', '9999-'] as const;

/** A sort compares one string with many others. */
const recentForms = new Map<string, string>();
const maxRecentForms = 1_024;

/** The time of a string of ISO 8601. A day stands for its start. */
export function timeOfText(text: string): Time | undefined {
  const parts = isoTime.exec(text);
  if (parts === null) return undefined;
  const [year, month, day] = [Number(parts[1]), Number(parts[2]), Number(parts[3])];
  const isLocal = parts[8] === undefined && parts[9] === undefined;
  if (parts[13] !== undefined && (isLocal || year < firstYearOfWholeMinutes)) return timeInZone(text);
  const days = daysSince1970(year, month, day);
  if (month < 1 || month > 12 || day < 1 || (day > 28 && days >= daysSince1970(year, month + 1, 1))) return undefined;
  const clockMs = msOfClock(parts[4] ?? parts[14], parts[5], parts[6]);
  const offsetMs = msOfClock(parts[10], parts[11], parts[12]);
  const fraction = parts[7] === undefined ? 0 : Number(parts[7].slice(0, 9).padEnd(9, '0'));
  // ISO 8601 has 24:00 for the end of a day.
  if (!(clockMs + Math.sign(fraction) <= dayMs && offsetMs < dayMs)) return undefined;
  const ms = days * dayMs + clockMs + Math.floor(fraction / 1e6) + (parts[9] === '-' ? offsetMs : -offsetMs);
  return Math.abs(ms) <= maxMs ? { ms, nanos: fraction % 1e6, isLocal } : undefined;
}

/** The string by whose code points a string sorts: the `utcFormOf` its time, or else the string itself. A result is its own result. */
export function sortedTextOf(text: string): string {
  if (text.length < 10 || (text.charCodeAt(4) !== hyphen && text.charCodeAt(7) !== hyphen)) return text;
  if (inUtcForm.test(text)) return text;
  const known = recentForms.get(text);
  if (known !== undefined) return known;
  const time = timeOfText(text);
  if (time === undefined) return text;
  const form = utcFormOf(time);
  if (recentForms.size >= maxRecentForms) recentForms.clear();
  if (text.length <= 64) recentForms.set(text, form);
  return form;
}

/**
 * The form of a time in UTC. Forms sort as their times do. It is what `toISOString` returns, and for a midnight only the day, so that most
 * strings are their own form. Where that cannot hold the time, or would not sort, U+0000 and the nanoseconds since the first Date follow.
 */
export function utcFormOf({ ms, nanos }: Pick<Time, 'ms' | 'nanos'>): string {
  const nearest = ms < firstMs ? utcFormBounds[0] : new Date(Math.min(ms, lastMs)).toISOString();
  if (nanos === 0 && ms >= firstMs && ms <= lastMs) return ms % dayMs === 0 ? nearest.slice(0, 10) : nearest;
  const exact = (BigInt(Math.max(ms, -maxMs - 1)) + BigInt(maxMs + 1)) * 1_000_000n + BigInt(nanos);
  return `${nearest}\0${String(exact).padStart(exactDigits, '0')}`;
}

/** A string for which `sortedTextOf` returns this one, and which is a time if the original was. */
export function textOfSorted(sorted: string): string {
  if (sorted.at(-exactDigits - 1) !== '\0' || !/^\d{4}-.*\0\d+$/.test(sorted)) return sorted;
  const date = new Date(Number(BigInt(sorted.slice(-exactDigits, -6)) - BigInt(maxMs + 1)));
  return Number.isNaN(date.getTime()) ? sorted : `${date.toISOString().slice(0, -1)}${sorted.slice(-6)}Z`;
}

/** Whether the string of a time, or its form, might begin with these characters. The empty beginning does not count, since all strings have it. */
export function mayBeginTime(beginning: string): boolean {
  return beginningOfTime.test(beginning);
}

/** For a day of the Gregorian calendar, whose months count from 1. The calendar repeats itself after 400 years. */
export function daysSince1970(year: number, month: number, day: number): number {
  const cycles = Math.floor(year / 400) - 5;
  return Date.UTC(year - 400 * cycles, month - 1, day) / dayMs + 146_097 * cycles;
}

/** The time of some nanoseconds since 1970. */
export function timeOfNanoseconds(nanoseconds: bigint, isLocal: boolean): Time {
  const nanos = ((nanoseconds % 1_000_000n) + 1_000_000n) % 1_000_000n;
  return { ms: Number((nanoseconds - nanos) / 1_000_000n), nanos: Number(nanos), isLocal };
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
