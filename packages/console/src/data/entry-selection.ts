// Which entries of a collection the Data page lists and counts.
import { boundOfTexts, sampleOf, whereOfTexts } from '@flotilla/transaction';
import * as z from 'zod';
import type { ByteCollection } from '../cluster/cluster-access.ts';
import { bytes } from './data-change.ts';

const texts = z.preprocess(parsedJson, z.array(z.string())).default([]);

/** The schema of a page's `next` or `previous`: a place, and the side of it on which the wanted page lies. */
export const pageCursor = z
  .string()
  .regex(/^(after|before)\./, 'is not the cursor of a page')
  .transform((text) => ({ isBefore: text.startsWith('before'), place: text.slice(text.indexOf('.') + 1) }));

/** A parsed `next` or `previous`. */
export type PageCursor = z.infer<typeof pageCursor>;

/** The schema of a query for entries. `DataPage` describes its parameters. */
export const entrySelection = z.object({
  in: z.string(),
  prefix: bytes.prefault(''),
  index: z.string().optional(),
  fields: texts,
  where: texts,
  reverse: z.stringbool().default(false),
  after: bytes.prefault(''),
  last: texts,
  cursor: pageCursor.optional(),
  orderBy: texts,
  column: z.string().optional(),
  offset: z.string().regex(/^\d+$/).transform(Number).optional(),
  total: z.stringbool().default(false),
});

/** The entries with a prefix, or with the first fields of an index, that meet some conditions. */
export type EntrySelection = z.infer<typeof entrySelection>;

/** The option `where` of a call, or nothing. @throws {TransactionError} with code `invalidArgument`. */
export function whereOf({ where }: EntrySelection) {
  return where.length === 0 ? {} : { where: whereOfTexts(where) };
}

/** The range that typed fields make in an index, each taken as the kind that the index holds there. A single text is the field's beginning. */
export async function lookupOf(collection: ByteCollection, index: string, fields: readonly string[]) {
  if (fields.length === 0) return {};
  const [indexes, sample] = await Promise.all([collection.indexes(), sampleOf(collection.by(index))]);
  const info = indexes.find(({ name }) => name === index);
  const parts = await boundOfTexts(fields, info, sample, { keepsSpelling: true });
  return { prefix: parts.length === 1 ? (parts[0] ?? null) : parts };
}

/** The number of all selected entries, on whichever page they are. */
export async function countEntries(
  collection: ByteCollection,
  selection: EntrySelection,
  signal: AbortSignal,
): Promise<number> {
  const { fields, index } = selection;
  if (index === undefined) return collection.count({ prefix: selection.prefix, ...whereOf(selection) }, { signal });
  const range = await lookupOf(collection, index, fields);
  return collection.by(index).count({ ...range, ...whereOf(selection) }, { signal });
}

/** A text that is no JSON stays as it is, for the schema to refuse. */
function parsedJson(text: unknown): unknown {
  try {
    return JSON.parse(String(text));
  } catch {
    return text;
  }
}
