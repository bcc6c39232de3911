// Which entries of a collection the Data page lists and counts.
import { fieldsOfTexts, misfitOfWhere, sampleOf, whereOfTexts } from '@flotilla/transaction';
import * as z from 'zod';
import type { ByteCollection } from '../cluster/cluster-access.ts';
import { bytes } from './data-change.ts';

const texts = z.preprocess(parsedJson, z.array(z.string())).default([]);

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

/** An index, and the range that its typed fields make. A single text is the field's beginning. */
export async function lookupOf(collection: ByteCollection, index: string, fields: readonly string[]) {
  const info = (await collection.indexes()).find(({ name }) => name === index);
  const parts = await fieldsOfTexts(fields, async () => info);
  const [first] = parts;
  return { info, range: first === undefined ? {} : { prefix: parts.length === 1 ? first : parts } };
}

/** The number of all selected entries, on whichever page they are. */
export async function countEntries(
  collection: ByteCollection,
  selection: EntrySelection,
  signal: AbortSignal,
): Promise<number> {
  const { fields, index } = selection;
  if (index === undefined) return collection.count({ prefix: selection.prefix, ...whereOf(selection) }, { signal });
  const { range } = await lookupOf(collection, index, fields);
  return collection.by(index).count({ ...range, ...whereOf(selection) }, { signal });
}

/** The `warning` of a page, or nothing. It looks only at entries that the selection lists without its conditions, which the user may read. */
export async function warningOf(collection: ByteCollection, selection: EntrySelection): Promise<{ warning?: string }> {
  const { fields, index, prefix, where } = selection;
  if (where.length === 0) return {};
  const lookup = index === undefined ? undefined : await lookupOf(collection, index, fields);
  const { entries } = await sampleOf({
    scan: (range) =>
      index === undefined
        ? collection.scan({ ...range, prefix })
        : collection.by(index).scan({ ...range, ...lookup?.range }),
  });
  const warning = misfitOfWhere(
    selection.in,
    whereOfTexts(where),
    entries.map(({ value }) => value),
  );
  return warning === undefined ? {} : { warning };
}

/** A text that is no JSON stays as it is, for the schema to refuse. */
function parsedJson(text: unknown): unknown {
  try {
    return JSON.parse(String(text));
  } catch {
    return text;
  }
}
