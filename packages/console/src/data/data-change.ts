import type { RawClient } from '@flotilla/client';
import * as z from 'zod';

const bytes = z.base64().transform((text) => Buffer.from(text, 'base64'));

/** The schema of a put request. */
export const dataPut = z.object({ key: bytes, value: bytes, before: bytes.nullable() });
/** The schema of a delete request. */
export const dataDelete = z.object({ key: bytes, before: bytes.nullable() });

/** The value of a key has changed since it was shown. */
export class ChangedMeanwhileError extends Error {
  override readonly name = 'ChangedMeanwhileError';
  readonly code = 'conflict';
}

/**
 * Writes a value, or deletes the key when no value is given, provided the key still has the value that was shown. A write between the check
 * and the change is overwritten: raw keys have no compare-and-set.
 *
 * @throws {ChangedMeanwhileError} when the value has changed; nothing is written then.
 */
export async function changeData(
  client: RawClient,
  { key, value, before }: { readonly key: Buffer; readonly value?: Buffer; readonly before: Buffer | null },
): Promise<void> {
  const present = await client.get(key);
  const isSame = present === undefined ? before === null : before !== null && Buffer.compare(present, before) === 0;
  if (!isSame) {
    const isNew = before === null;
    throw new ChangedMeanwhileError(`the key ${isNew ? 'exists already' : 'was changed meanwhile'}; look at it again`);
  }
  if (value === undefined) await client.delete(key);
  else await client.put(key, value);
}
