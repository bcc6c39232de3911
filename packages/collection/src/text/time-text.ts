// Days and times as ISO 8601 writes them.

import { timeOfField } from '@flotilla/txn-format';
import { invalid, shown } from '../call-options.ts';

/** The date of a day in UTC, or of a time with its zone; `undefined` for anything else. */
export function dateOfIso(text: unknown): Date | undefined {
  if (typeof text !== 'string') return undefined;
  const time = timeOfField(text);
  if (time?.isLocal === true && /\d[T ]\d/i.test(text)) return undefined;
  const date = new Date(time?.ms ?? Number.NaN);
  return Number.isNaN(date.getTime()) ? undefined : date;
}

/** As `dateOfIso`. @throws {TransactionError} with code `invalidArgument` for anything else. */
export function dateOfText(text: string): Date {
  const date = dateOfIso(text);
  if (date !== undefined) return date;
  throw invalid(`${shown(text)} is no day of the calendar, and no time with its zone such as 2024-05-01T12:00Z`);
}

/** Whether a text is meant as a day or a time, even if it is impossible or lacks its zone. */
export function looksLikeTime(text: string): boolean {
  return timeOfField(text) !== undefined || /^\d{4}-\d\d-\d\d(?:[T ]\d[\d:.]*(?:Z|[+-][\d:]+)?)?$/.test(text);
}

/** A date in UTC, cut off behind its day, its minute, its second or a digit of the fraction, wherever that loses nothing. */
export function exactSpellingsOf(date: Date): string[] {
  const text = date.toISOString();
  const spellings = [text.slice(0, -14), ...[8, 5, 3, 2, 1].map((dropped) => `${text.slice(0, -dropped)}Z`)];
  return spellings.filter((one) => Date.parse(one) === date.getTime());
}
