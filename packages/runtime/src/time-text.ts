// Durations and moments as users write them, such as `7d` and `2027-01-05T14:03:00Z`.
import { isBuiltInError } from './realms.ts';

const unitsMs = new Map([
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['m', 60_000],
  ['s', 1_000],
  ['ms', 1],
]);
const durationPart = /(\d{1,15}(?:\.\d{1,9})?)(ms|s|m|h|d)/gy;
const isoTime = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d)(?:(:\d\d)(?:[.,](\d{1,9}))?)? ?(Z|[+-]\d\d(?::?\d\d)?)?)?$/i;

/** The whole milliseconds of a duration such as `90s`, `1h30m` or `7d`. Any other text, also a number without a unit, gives `undefined`. */
export function parseDuration(text: string): number | undefined {
  let totalMs = 0;
  let length = 0;
  for (const [part, count, unit = ''] of text.matchAll(durationPart)) {
    totalMs += Number(count) * (unitsMs.get(unit) ?? 0);
    length += part.length;
  }
  const wholeMs = Math.round(totalMs);
  return length > 0 && length === text.length && Number.isSafeInteger(wholeMs) ? wholeMs : undefined;
}

/** Writes whole milliseconds as `parseDuration` reads them, such as `1h30m`. */
export function formatDuration(durationMs: number): string {
  let text = '';
  let restMs = durationMs;
  for (const [unit, unitMs] of unitsMs) {
    if (restMs >= unitMs) text += `${Math.floor(restMs / unitMs)}${unit}`;
    restMs %= unitMs;
  }
  return text === '' ? '0s' : text;
}

/**
 * Reads a moment: an ISO 8601 time with its zone, or a duration that is counted back from `nowMs`. Digits beyond milliseconds are dropped.
 *
 * @throws {RangeError} The message is a sentence for users. It does not repeat a text that is no time.
 */
export function parseTime(text: string, nowMs: number): Date {
  const agoMs = parseDuration(text);
  if (agoMs !== undefined) {
    if (agoMs > nowMs) throw new RangeError('The duration reaches back beyond the year 1970.');
    return new Date(nowMs - agoMs);
  }
  const [, day, minute = '00:00', second = ':00', fraction = '0', zone] = isoTime.exec(text) ?? [];
  if (day === undefined) {
    throw new RangeError('Expected a time such as 2027-01-05T14:03:00Z, or a duration ago such as 90s, 20m or 1h30m.');
  }
  const local = `${day}T${minute}${second}`;
  // `Temporal` takes a leap second for the second before it.
  if (second === ':60' || attempt(() => Temporal.PlainDateTime.from(local)) === undefined) {
    throw new RangeError(`The calendar has no ${local}.`);
  }
  if (zone === undefined) {
    throw new RangeError(`The time has no zone. Write ${local}Z for UTC, or add an offset such as +01:00.`);
  }
  const instant = attempt(() => Temporal.Instant.from(`${local}.${fraction}${zone}`));
  if (instant === undefined) throw new RangeError(`No time zone has the offset ${zone}.`);
  return new Date(instant.epochMilliseconds);
}

/** Writes a Unix time in milliseconds as `parseTime` reads it, such as `2027-01-05T14:03:00.000Z`. */
export function formatTime(timeMs: number): string {
  return new Date(timeMs).toISOString();
}

function attempt<Parsed>(parse: () => Parsed): Parsed | undefined {
  try {
    return parse();
  } catch (error) {
    if (!isBuiltInError(error, 'RangeError')) throw error;
    return undefined;
  }
}
