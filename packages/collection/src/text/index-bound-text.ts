// A typed day may stand for a Date or a string, and typed digits for a number, a bigint or a string. A range of an index has bounds of one type, so
// the entries at both ends of the index decide.

import {
  decodedContent,
  fieldAt,
  type KeptTemporalName,
  kindOf,
  namesOf,
  timeOfField,
  tuplePartsOf,
} from '@flotilla/txn-format';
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
 * As `fieldsOfTexts`, with times and digits as the index's entries have them. With `keepsSpelling`, a time among texts stays as it
 * is typed.
 *
 * @throws {TransactionError} with code `invalidArgument`.
 */
export async function boundOfTexts(
  texts: readonly string[],
  index: IndexInfo | undefined,
  sample: CollectionSample,
  { keepsSpelling = false } = {},
): Promise<(IndexPart | null)[]> {
  const fields = await fieldsOfTexts(texts, async () => index);
  return fields.map((field, at) => {
    const text = texts[at] ?? '';
    const stored = index === undefined ? [] : storedFieldsOf(index, at, sample);
    if (stored.length === 0) return field;
    if (/^-?\d+$/.test(text) && stored.every((one) => typeof one === 'bigint')) return BigInt(text);
    const isPlainWord = typeof field === 'number' || typeof field === 'boolean';
    // Unix milliseconds match the strings of times, as they do in a condition.
    if (typeof field === 'number' && [field, ...stored].every(timeOfField)) return field;
    if (isPlainWord && stored.every((one) => typeof one === 'string')) return text;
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

/** What the entries of a sample have in one of an index's fields, apart from `null`. */
export function storedFieldsOf(index: IndexInfo, at: number, { entries }: CollectionSample): unknown[] {
  const [path, keyPart] = [index.on[at], index.fields?.[at]?.keyPart];
  if (path === undefined) return [];
  return entries
    .flatMap(({ key, value }) =>
      keyPart === undefined ? fieldAt(decodedContent(value), namesOf(path)) : tuplePartsOf(key)?.[keyPart],
    )
    .filter((field) => field !== undefined && field !== null);
}

function isUtcText(field: unknown): field is string {
  return dateOfIso(field) !== undefined && /^[^T ]+$|T.*Z$/.test(field as string);
}
