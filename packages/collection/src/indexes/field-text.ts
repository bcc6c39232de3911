import { types } from 'node:util';
import { temporalNames } from '@flotilla/txn-format';
import { invalid, shown } from '../call-options.ts';
import { textOfValue } from '../values/structured-value.ts';
import { temporalOfOperand } from '../values/temporal-operand.ts';
import type { IndexInfo, IndexPart } from './index-calls.ts';

/**
 * A field of an index as people type it: `7`, `true`, `12n`, `0x00ff`, `Date(2024-05-01T12:00Z)`, `Temporal.PlainTime.from('09:30')`,
 * or any other text as it is. Double quotes make a text of any of these.
 *
 * @throws {TransactionError} with code `invalidArgument` for a date that cannot be read.
 */
export function fieldOfText(text: string): IndexPart {
  if (/^0x([0-9a-f]{2})*$/i.test(text)) return Buffer.from(text.slice(2), 'hex');
  if (/^-?\d+n$/.test(text)) return BigInt(text.slice(0, -1));
  const [, className, operand] = /^Temporal\.(\w+)\.from\(['"]?(.*?)['"]?\)$/.exec(text) ?? [];
  const name = temporalNames.find((one) => one === className);
  if (name !== undefined) return temporalOfOperand(name, operand) as IndexPart;
  const [, time] = /^Date\((.*)\)$/.exec(text) ?? [];
  if (time !== undefined) {
    if (!isPossibleTime(time)) throw invalid(`${shown(text)} is no date; write it like Date(2024-05-01T12:00Z)`);
    return new Date(time);
  }
  try {
    const parsed: unknown = JSON.parse(text);
    return typeof parsed === 'object' ? text : (parsed as IndexPart);
  } catch {
    return text;
  }
}

/**
 * As `fieldOfText`, for the first fields of an index. `null` is a text, except in a field that can be null. The index is asked for only then.
 *
 * @throws {TransactionError} with code `invalidArgument`.
 */
export async function fieldsOfTexts(
  texts: readonly string[],
  index: () => Promise<IndexInfo | undefined>,
): Promise<(IndexPart | null)[]> {
  const info = texts.includes('null') ? await index() : undefined;
  const holdsNull = (at: number) => info?.fields?.[at]?.nulls === true || (at > 0 && info?.unique === false);
  return texts.map((text, at) => (text === 'null' && holdsNull(at) ? null : fieldOfText(text)));
}

/** Whether JavaScript reads a time, and does not take its day for one of the next month, as it does with the 31st of February. */
export function isPossibleTime(text: string): boolean {
  const [day, dayOfMonth] = /^(?:\d{4}|[+-]\d{6})-\d\d-(\d\d)/.exec(text) ?? [];
  return !Number.isNaN(Date.parse(text)) && (day === undefined || new Date(day).getUTCDate() === Number(dayOfMonth));
}

/** The text from which `fieldsOfTexts` makes the same field. */
export function textOfField(field: IndexPart | null): string {
  if (types.isUint8Array(field)) return `0x${Buffer.from(field).toString('hex')}`;
  if (types.isDate(field)) return `Date(${field.toISOString()})`;
  if (typeof field === 'object' && field !== null) return textOfValue(field);
  if (typeof field === 'bigint') return `${field}n`;
  return typeof field === 'number' ? String(field).replace('Infinity', '1e999') : JSON.stringify(field);
}
