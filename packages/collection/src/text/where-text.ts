// Conditions as people type them into a tool.
import { type Comparable, parseExactJson, timeOfLimit } from '@flotilla/txn-format';
import { invalid, shown } from '../call-options.ts';
import { fieldOfText } from '../indexes/field-text.ts';
import { allOf, anyOf, gt, gte, has, lt, lte, not, oneOf, startsWith } from '../rows/operators.ts';
import type { Where } from '../rows/where-calls.ts';
import { dateOfIso, dateOfText, looksLikeTime } from './time-text.ts';
import { type TextCalls, valueOfText } from './value-text.ts';

const operators: TextCalls = new Map(Object.entries({ allOf, anyOf, gt, gte, has, lt, lte, not, oneOf, startsWith }));
const comparisons = new Map(Object.entries({ '>': gt, '>=': gte, '<': lt, '<=': lte }));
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
      return /^\s*(?:\{|\w+\()/.test(text)
        ? [valueOfText(text, operators, exactNumberOf)]
        : comparisonsIn(text).map(comparisonOf);
    } catch (error) {
      throw invalid(`the condition ${shown(text)} cannot be read: ${(error as Error).message}`);
    }
  });
  return (conditions.length === 1 ? conditions[0] : allOf(...conditions)) as Where;
}

/** Whether a string needs quotes to be the value of a comparison. */
export function needsQuotes(text: string): boolean {
  if (/^(?:$|null$|Date\(|Temporal\.\w+\.from\(|[\s'"=<>~])|\s$/.test(text) || furtherCondition.test(text)) return true;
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
  const field = isQuoted || text === 'null' ? valueOfText(text) : operandOf(text);
  const compare = comparisons.get(sign);
  if (compare !== undefined) return compare(field as Comparable);
  return sign === '!=' ? not(field) : field;
}

function operandOf(text: string): Comparable {
  if (/^-?[1-9]\d*$/.test(text)) return exactNumberOf(text);
  if (!looksLikeTime(text)) return fieldOfText(text);
  // A day is a time only as a Date. Any other text stays one, since it may have more digits than a Date.
  const date = dateOfText(text);
  return timeOfLimit(text) === undefined ? date : text;
}

/** An integer keeps all its digits, as it does in stored JSON. */
function exactNumberOf(text: string): number | bigint {
  return /^-?[1-9]\d*$/.test(text) ? (parseExactJson(text) as number | bigint) : Number(text);
}
