// Conditions as people type them into a tool.
import { invalid, shown } from '../call-options.ts';
import { fieldOfText } from '../indexes/field-text.ts';
import { allOf, anyOf, gt, gte, has, lt, lte, not, oneOf, startsWith } from '../rows/operators.ts';
import type { Where } from '../rows/where-calls.ts';
import { dateOfIso } from './typed-json.ts';
import { type TextCalls, valueOfText } from './value-text.ts';

const operators: TextCalls = new Map(Object.entries({ allOf, anyOf, gt, gte, has, lt, lte, not, oneOf, startsWith }));
const comparisons = new Map(Object.entries({ '>': gt, '>=': gte, '<': lt, '<=': lte }));
const earliest = new Date(-8.64e15);

/**
 * The condition that all texts make together. A text is `path=value`, also with `!=`, `>`, `>=`, `<`, `<=` or `^=` for "starts with", or it
 * has the library's notation, as `{ status: oneOf(['open', 'paid']) }` has.
 *
 * @throws {TransactionError} with code `invalidArgument`. The call that gets the condition checks its paths and operands.
 */
export function whereOfTexts(texts: readonly string[]): Where {
  const conditions = texts.map((text) => {
    try {
      return /^\s*(?:\{|\w+\()/.test(text) ? valueOfText(text, operators) : comparisonOf(text);
    } catch (error) {
      throw invalid(`the condition ${shown(text)} cannot be read: ${(error as Error).message}`);
    }
  });
  return (conditions.length === 1 ? conditions[0] : allOf(...conditions)) as Where;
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
  if (sign === '^=') return startsWith(isQuoted ? (valueOfText(text) as string) : text);
  const compare = comparisons.get(sign);
  const date = dateOfIso(text);
  if (date !== undefined && compare !== undefined) {
    // Tools show a Date without quotes, and JSON has times as strings. Fields of all types have one order, so each limit keeps to its type.
    return anyOf(allOf(gte(earliest), compare(date)), allOf(startsWith(''), compare(text)));
  }
  const field = isQuoted || text === 'null' ? valueOfText(text) : fieldOfText(text);
  if (compare !== undefined) return compare(field as string);
  const equal = date === undefined ? field : oneOf([date, text]);
  return sign === '!=' ? not(equal) : equal;
}
