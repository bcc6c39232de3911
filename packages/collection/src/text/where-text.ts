// Conditions as people type them into a tool.
import { types } from 'node:util';
import { invalid, shown } from '../call-options.ts';
import { fieldOfText } from '../indexes/field-text.ts';
import type { IndexPart } from '../indexes/index-calls.ts';
import { allOf, anyOf, gt, gte, has, lt, lte, not, oneOf, startsWith } from '../rows/operators.ts';
import type { Where } from '../rows/where-calls.ts';
import { dateOfIso, dateOfText, exactSpellingsOf, looksLikeTime, spellingsOf } from './time-text.ts';
import { type TextCalls, valueOfText } from './value-text.ts';

const operators: TextCalls = new Map(Object.entries({ allOf, anyOf, gt, gte, has, lt, lte, not, oneOf, startsWith }));
const comparisons = new Map(Object.entries({ '>': gt, '>=': gte, '<': lt, '<=': lte }));
const earliest = new Date(-8.64e15);
/** A value in quotes, which is passed over, or what joins two comparisons. */
const joints = /[=<>]\s*(?:"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*')|(\sand\s|,|&&)(?=\s*[^\s=!<>^,&]+\s*[!^]?[=<>])/gi;
/** What looks like the beginning of another condition. */
const furtherCondition = /(?:[\s,;|]|&&)[^\s,;|&]*\s*[=<>]|\s(?:and|or)\s+\{/i;

/**
 * The condition that all texts make together. A text is `path=value`, also with `!=`, `>`, `>=`, `<`, `<=` or `^=` for "starts with", or
 * several of these joined by `and` or a comma, or it has the library's notation,
 * as `{ status: oneOf(['open', 'paid']) }` has.
 *
 * @throws {TransactionError} with code `invalidArgument`. The call that gets the condition checks its paths and operands.
 */
export function whereOfTexts(texts: readonly string[]): Where {
  const conditions = texts.flatMap((text) => {
    try {
      return /^\s*(?:\{|\w+\()/.test(text) ? [valueOfText(text, operators)] : comparisonsIn(text).map(comparisonOf);
    } catch (error) {
      throw invalid(`the condition ${shown(text)} cannot be read: ${(error as Error).message}`);
    }
  });
  return (conditions.length === 1 ? conditions[0] : allOf(...conditions)) as Where;
}

/** Whether a string needs quotes to be the value of a comparison. */
export function needsQuotes(text: string): boolean {
  if (/^(?:$|null$|Date\(|[\s'"=<>~])|\s$/.test(text) || furtherCondition.test(text)) return true;
  return looksLikeTime(text) ? dateOfIso(text) === undefined : fieldOfText(text) !== text;
}

function comparisonsIn(text: string): string[] {
  const parts: string[] = [];
  let from = 0;
  for (const { 1: joint, index } of text.matchAll(joints)) {
    if (joint === undefined) continue;
    parts.push(text.slice(from, index));
    from = index + joint.length;
  }
  return [...parts, text.slice(from)];
}

function comparisonOf(text: string): object {
  const [, before = '', sign = '', after = ''] = /^([^=!<>^]+)(!=|\^=|[<>]=?|==?)(?![=<>~])(.*)$/s.exec(text) ?? [];
  const [path, operand] = [before.trim(), after.trim()];
  if (path === '') throw invalid("expected a path, one of = != > >= < <= ^= and a value, or { path: gte('a') }");
  if (operand === '') throw invalid('the value is missing; the empty string is ""');
  return { [path]: testOf(sign, operand) };
}

function testOf(sign: string, text: string): unknown {
  const isQuoted = /^['"]/.test(text);
  if (!isQuoted && furtherCondition.test(text)) {
    throw invalid('join comparisons with "and", write "or" as anyOf({ a: 1 }, { b: 2 }), or put the value in quotes');
  }
  if (sign === '^=') return startsWith(isQuoted ? (valueOfText(text) as string) : text);
  if (/^-?[1-9]\d*$/.test(text) && !Number.isSafeInteger(Number(text))) {
    throw invalid(
      `a number of so many digits would be compared as rounded; write ${text}n for a bigint of structured values, or put a text in quotes`,
    );
  }
  const isTime = looksLikeTime(text);
  const field = (
    isQuoted || text === 'null' ? valueOfText(text) : isTime ? dateOfText(text) : fieldOfText(text)
  ) as IndexPart;
  const compare = comparisons.get(sign);
  if (compare === undefined) {
    const spellings = isTime ? [text, ...exactSpellingsOf(field as Date)] : [];
    const equal = oneOf([field, ...spellings, ...(Number.isInteger(field) ? [bigintOf(text, Math.round)] : [])]);
    return sign === '!=' ? not(equal) : equal;
  }
  // Tools show a Date without quotes, and JSON has times as strings.
  const limits: unknown[] = [allOf(compare(field), ...fencesOf(field))];
  if (isTime) limits.push(limitOfStrings(sign, field as Date));
  if (Number.isFinite(field)) {
    const bigint = bigintOf(text, sign === '>' || sign === '<=' ? Math.floor : Math.ceil);
    limits.push(allOf(compare(bigint), ...fencesOf(bigint)));
  }
  return anyOf(...limits);
}

function bigintOf(text: string, round: (number: number) => number): bigint {
  return BigInt(/^-?\d+$/.test(text) ? text : round(Number(text)));
}

/** Fields of all types have one order: bytes, strings, numbers, bigints, booleans, dates. These limits keep a comparison to one type. */
function fencesOf(field: IndexPart): unknown[] {
  if (typeof field === 'string') return [startsWith('')];
  if (typeof field === 'number') return [gte(-Infinity), lte(Infinity)];
  if (typeof field === 'bigint') return [gt(Infinity), lt(false)];
  if (typeof field === 'boolean') return [oneOf([false, true])];
  return [types.isDate(field) ? gte(earliest) : lt('')];
}

/** Strings in UTC have the order of their times, except that `12:00Z` comes after `12:00:30Z`. So the limit's own beginnings are named. */
function limitOfStrings(sign: string, date: Date): unknown {
  const [text, beginnings, exact] = [date.toISOString(), spellingsOf(date), exactSpellingsOf(date)];
  const earlier = sign === '>' || sign === '<=' ? beginnings : beginnings.filter((one) => !exact.includes(one));
  const isLater = sign.startsWith('>');
  const others = allOf(isLater ? gt(text) : lt(text), startsWith(''), not(oneOf(beginnings)));
  const named = beginnings.filter((one) => earlier.includes(one) !== isLater);
  return named.length === 0 ? others : anyOf(others, oneOf(named));
}
