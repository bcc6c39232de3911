// Why a selection may not list what was meant. Only entries that the selection lists without its conditions are looked at, or those of
// its index, so that the sender may read all of them.
import {
  boundOfTexts,
  kindOf,
  misfitOfWhere,
  missingFieldOf,
  sampleOf,
  storedFieldsOf,
  textOfValue,
  whereOfTexts,
} from '@flotilla/transaction';
import type { ByteCollection } from '../cluster/cluster-access.ts';
import { type EntrySelection, lookupOf } from './entry-selection.ts';

const exampleCharacters = 60;

/** The `warning` of a page; `undefined` if nothing looks wrong. */
export async function warningOf(
  collection: ByteCollection,
  selection: EntrySelection,
  isEmpty: boolean,
): Promise<string | undefined> {
  const { fields, index, prefix, where } = selection;
  if (where.length === 0 && !(isEmpty && fields.length > 0)) return undefined;
  const lookup = index === undefined ? undefined : await lookupOf(collection, index, fields);
  const { entries } = await sampleOf({
    scan: (range) =>
      index === undefined ? collection.scan({ ...range, prefix }) : collection.by(index).scan({ ...range, ...lookup }),
  });
  if (entries.length === 0) return index === undefined ? undefined : lookupWarningOf(collection, index, fields);
  if (where.length === 0) return undefined;
  const [condition, contents] = [whereOfTexts(where), entries.map(({ value }) => value)];
  const missing = missingFieldOf(condition, contents);
  // A field that few entries have is no mistake, so it is named only beside an empty list or a similar name.
  if (missing === undefined || (!isEmpty && missing.meant === undefined)) {
    return misfitOfWhere(selection.in, condition, contents);
  }
  const question = missing.meant === undefined ? '' : ` Did you mean ${textOfValue(missing.meant)}?`;
  return `None of the first and last entries has the field ${textOfValue(missing.path)}.${question}`;
}

/** Shows what the index holds in the fields for which a lookup has a value of another type. */
async function lookupWarningOf(
  collection: ByteCollection,
  index: string,
  fields: readonly string[],
): Promise<string | undefined> {
  const [indexes, sample] = await Promise.all([collection.indexes(), sampleOf(collection.by(index))]);
  const info = indexes.find(({ name }) => name === index);
  if (info === undefined) return undefined;
  const typed = await boundOfTexts(fields, info, sample, { keepsSpelling: true });
  const examples = typed.flatMap((part, at) => {
    const stored = storedFieldsOf(info, at, sample);
    if (part === null || stored.length === 0 || stored.some((field) => kindOf(field) === kindOf(part))) return [];
    return [`${textOfValue(stored[0]).slice(0, exampleCharacters)} in ${info.on[at]}`];
  });
  if (examples.length === 0) return undefined;
  return `The index has no such entry. Its entries have values such as ${examples.join(' and ')}, and a value of another kind never matches.`;
}
