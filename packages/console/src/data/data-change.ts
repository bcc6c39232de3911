import type { RawClient } from '@flotilla/client';
import {
  ConditionError,
  contentOfText,
  keyMisfitAmong,
  kindsOf,
  misfitOf,
  sampleOf,
  shapeOfKey,
  tupleTextOf,
  valueOfText,
} from '@flotilla/transaction';
import * as z from 'zod';
import { type EntryCheck, jsonTypes, structuredTypes } from '../api/data.ts';
import type { ByteCollection } from '../cluster/cluster-access.ts';
import { fieldsOf, withField } from './document-fields.ts';

/** The schema of bytes, which are sent as base64. */
export const bytes = z.base64().transform((text) => Buffer.from(text, 'base64'));

/** The schema of a put request. */
export const dataPut = z.object({ key: bytes, value: bytes, before: bytes.nullable() });
/** The schema of a delete request. */
export const dataDelete = z.object({ key: bytes, before: bytes.nullable() });
/** The schema of a delete request in a collection. */
export const entryDelete = z.object({ key: bytes, ifVersion: z.string().nullable() });
/** The schema of a put request in a collection. */
export const entryPut = entryDelete
  .extend({
    value: bytes.optional(),
    structured: z.string().optional(),
    ttlMs: z.number().nullish(),
    force: z.boolean().default(false),
  })
  .refine((put) => (put.value === undefined) !== (put.structured === undefined), 'needs either value or structured');
const fieldText = z.object({
  type: z.enum([...jsonTypes, ...structuredTypes]),
  text: z.string(),
});
/** The schema of a request that changes one field. */
export const fieldChange = z.object({
  in: z.string(),
  key: bytes,
  name: z.string(),
  before: fieldText.nullable(),
  field: fieldText.nullable(),
});

/** The programs of a collection could not read an entry, or would not find it. */
class MisfitError extends Error {
  override readonly name = 'MisfitError';
  readonly code = 'misfit';

  constructor(cause: string) {
    super(`this entry does not fit its collection: ${cause}. "force": true in a request writes it anyway`);
  }
}

/** The value of a key has changed since it was shown. */
export class ChangedMeanwhileError extends Error {
  override readonly name = 'ChangedMeanwhileError';
  readonly code = 'conflict';

  constructor(wasAbsent: boolean, what: 'key' | 'field' = 'key') {
    super(`the ${what} ${wasAbsent ? 'exists already' : 'was changed meanwhile'}; look at it again`);
  }
}

/** The raw keys that this process is changing, in base64. */
const changing = new Set<string>();

/**
 * Writes a value, or deletes the key when no value is given, provided the key still has the value that was shown. Of two changes at a time
 * the second is refused. A write from elsewhere between the check and the change is overwritten: raw keys have no compare-and-set.
 *
 * @throws {ChangedMeanwhileError} when the value has changed; nothing is written then.
 */
export async function changeData(
  client: RawClient,
  { key, value, before }: { readonly key: Buffer; readonly value?: Buffer; readonly before: Buffer | null },
): Promise<void> {
  const name = key.toString('base64');
  if (changing.has(name)) throw new ChangedMeanwhileError(before === null);
  changing.add(name);
  try {
    const present = await client.get(key);
    const isSame = present === undefined ? before === null : before !== null && Buffer.compare(present, before) === 0;
    if (!isSame) throw new ChangedMeanwhileError(before === null);
    await (value === undefined ? client.delete(key) : client.put(key, value));
  } finally {
    changing.delete(name);
  }
}

/**
 * As `changeEntry`, for an entry that fits the others of its collection or is forced.
 *
 * @throws {MisfitError} when it does not; nothing is written then.
 */
export async function putEntry(collection: ByteCollection, put: z.infer<typeof entryPut>): Promise<void> {
  const misfit = put.force ? undefined : (await checkEntry(collection, put)).misfit;
  if (misfit !== undefined) throw new MisfitError(misfit);
  await changeEntry(collection, { ...put, value: contentOf(put) });
}

/** How a put would be stored, and whether it fits. @throws {TransactionError} with code `invalidArgument` for a broken structured value. */
export async function checkEntry(collection: ByteCollection, put: z.infer<typeof entryPut>): Promise<EntryCheck> {
  const [key, value] = [put.key, contentOf(put)];
  const [sample, replaced] = await Promise.all([sampleOf(collection), collection.getEntry(key)]);
  const misfit =
    misfitOf(kindsOf(sample, replaced), key, value) ??
    (replaced === undefined ? keyMisfitAmong(sample, key) : undefined);
  return { tuple: tupleTextOf(key), shape: shapeOfKey(key), misfit };
}

function contentOf({ structured = '', value }: z.infer<typeof entryPut>): Uint8Array {
  if (value !== undefined) return value;
  // `contentOfText` would take a text that it cannot read for the content itself.
  valueOfText(structured);
  return contentOfText(structured, 'structured');
}

/**
 * Sets or removes one field of a document, provided that field is as it was shown. Changes of other fields since then are kept.
 *
 * @throws {ChangedMeanwhileError} when the field has changed, or the document is gone; nothing is written then.
 */
export async function changeField(
  collection: ByteCollection,
  { before, field, key, name }: z.infer<typeof fieldChange>,
): Promise<void> {
  await collection.update(key, (content) => {
    const fields = content && fieldsOf(content);
    if (content === undefined || fields === undefined) throw new ChangedMeanwhileError(false);
    const present = fields.find((each) => each.name === name);
    if (present?.type !== before?.type || present?.text !== before?.text) {
      throw new ChangedMeanwhileError(before === null, 'field');
    }
    return withField(content, name, field);
  });
}

/**
 * Writes a key of a collection, or deletes it when no value is given, provided the key still has the version that was shown.
 *
 * @throws {ChangedMeanwhileError} when the version has changed; nothing is written then.
 */
export async function changeEntry(
  collection: ByteCollection,
  {
    ifVersion,
    key,
    ttlMs,
    value,
  }: z.infer<typeof entryDelete> & { value?: Uint8Array; ttlMs?: number | null | undefined },
): Promise<void> {
  try {
    if (value === undefined) await collection.delete(key, { ifVersion });
    else if (ttlMs !== undefined || ifVersion === null) {
      await collection.put(key, value, { ifVersion, ttlMs: ttlMs ?? undefined });
    } else {
      // Only `update` keeps an expiry exactly. It runs the function again if the key changes before the write.
      await collection.update(key, async () => {
        if ((await collection.getEntry(key))?.version !== ifVersion) throw new ChangedMeanwhileError(false);
        return value;
      });
    }
  } catch (error) {
    throw error instanceof ConditionError ? new ChangedMeanwhileError(ifVersion === null) : error;
  }
}
