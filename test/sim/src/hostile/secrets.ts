import { collectionOfIndexRange, splitEntryKey, successorOf } from '@flotilla/region';

/** Honest users have this text in keys and values. The hostile user never sends it, so any copy that reaches that user has leaked. */
export const secret = 'S3CR3T';

/** The fields that honest entries have, and on which the hostile user defines indexes. */
export const secretFields = ['email', 'team'] as const;

/** Whether bytes or text hold the secret. */
export function holdsSecret(data: Uint8Array | string): boolean {
  return Buffer.from(data).includes(secret);
}

/** The collection of an entry, a row or a record of indexes; `undefined` for any other key. */
export function collectionOf(key: Uint8Array): string | undefined {
  return splitEntryKey(key)?.name ?? collectionOfIndexRange(key, successorOf(key));
}
