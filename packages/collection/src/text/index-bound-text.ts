// A typed day may stand for a Date or a string, and typed digits for a number or a bigint. A range of an index has bounds of one type, so
// the entries at both ends of the index decide.

import { decodedContent, type KeptTemporalName, kindOf, namesOf, valueAt } from '@flotilla/txn-format';
import { fieldsOfTexts } from '../indexes/field-text.ts';
import type { IndexInfo, IndexPart } from '../indexes/index-calls.ts';
import { temporalOf } from '../temporal-parts.ts';
import type { CollectionSample } from './collection-kinds.ts';
import { dateOfIso, dateOfText, exactSpellingsOf, looksLikeTime } from './time-text.ts';

const temporalNamesByKind = new Map<unknown, KeptTemporalName>([
  ['instant', 'Instant'],
  ['plainDate', 'PlainDate'],
  ['plainDateTime', 'PlainDateTime'],
  ['plainTime', 'PlainTime'],
]);

/**
 * As `fieldsOfTexts`, with times and whole numbers as the index's entries have them. With `keepsSpelling`, a time among texts stays as it
 * is typed.
 *
 * @throws {TransactionError} with code `invalidArgument`.
 */
export async function boundOfTexts(
  texts: readonly string[],
  index: IndexInfo | undefined,
  { entries }: CollectionSample,
  { keepsSpelling = false } = {},
): Promise<(IndexPart | null)[]> {
  const values = entries.map(({ value }) => decodedContent(value));
  const fields = await fieldsOfTexts(texts, async () => index);
  return fields.map((field, at) => {
    const [text = '', path] = [texts[at], index?.on[at]];
    const stored = path === undefined ? [] : values.flatMap((value) => valueAt(value, namesOf(path)) ?? []);
    if (stored.length === 0) return field;
    if (/^-?\d+$/.test(text) && stored.every((one) => typeof one === 'bigint')) return BigInt(text);
    const temporalName = temporalNamesByKind.get(kindOf(stored[0]));
    if (temporalName !== undefined && field === text && stored.every((one) => kindOf(one) === kindOf(stored[0]))) {
      const time = temporalOf(temporalName, text);
      if (time !== undefined) return time as IndexPart;
    }
    if (!looksLikeTime(text)) return field;
    if (stored.every((one) => kindOf(one) === 'instant')) return dateOfText(text);
    if (keepsSpelling || !stored.every(isUtcText)) return field;
    const date = dateOfText(text);
    // A Date drops the digits beyond milliseconds, and texts of several lengths show no spelling to follow.
    if (/\.\d{4}/.test(text)) return field;
    if (/T.*Z$/.test(text) && stored.some((one) => one.length !== stored[0]?.length)) return field;
    return exactSpellingsOf(date).find((one) => one.length === stored[0]?.length) ?? date.toISOString();
  });
}

function isUtcText(field: unknown): field is string {
  return dateOfIso(field) !== undefined && /^[^T ]+$|T.*Z$/.test(field as string);
}
