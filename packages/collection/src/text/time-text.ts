// Days and times as ISO 8601 writes them.
import { invalid, shown } from '../call-options.ts';
import { isPossibleTime } from '../indexes/field-text.ts';

const isoTime = /^(?:\d{4}|[+-]\d{6})-\d\d-\d\d(?:T\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:\d\d))?$/;

/** The date of a day in UTC, or of a time with its zone; `undefined` for anything else. */
export function dateOfIso(text: unknown): Date | undefined {
  return typeof text === 'string' && isoTime.test(text) && isPossibleTime(text) ? new Date(text) : undefined;
}

/** As `dateOfIso`. @throws {TransactionError} with code `invalidArgument` for anything else. */
export function dateOfText(text: string): Date {
  const date = dateOfIso(text);
  if (date !== undefined) return date;
  throw invalid(`${shown(text)} is no day of the calendar, and no time with its zone such as 2024-05-01T12:00Z`);
}

/** Whether a text is meant as a day or a time, even if it is impossible or lacks its zone. */
export function looksLikeTime(text: string): boolean {
  return isoTime.test(text) || /^\d{4}-\d\d-\d\d[T ]\d[\d:.]*(?:Z|[+-][\d:]+)?$/.test(text);
}

/** A date in UTC, cut off behind its day, its minute, its second and each digit of the fraction. */
export function spellingsOf(date: Date): string[] {
  const text = date.toISOString();
  return [text.slice(0, -14), ...[8, 5, 3, 2, 1].map((cut) => `${text.slice(0, -cut)}Z`)];
}

/** Those of `spellingsOf` that lose nothing. */
export function exactSpellingsOf(date: Date): string[] {
  return spellingsOf(date).filter((text) => Date.parse(text) === date.getTime());
}
