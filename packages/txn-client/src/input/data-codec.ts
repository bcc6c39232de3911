import { types } from 'node:util';
import { isReservedKey } from '@flotilla/region';
import { copyToBuffer, copyToOwnBuffer, utf8BytesOf, utf8TextOf } from '@flotilla/runtime';
import { TransactionConfigError } from './config.ts';
import { TransactionError } from './transaction-error.ts';

/** Keys and values as callers may give them; text is written as UTF-8. */
export type DataInput = string | Uint8Array;

/** Whether keys and values come back as text or as bytes. */
export type TransactionEncoding = 'text' | 'bytes';

/** The type of keys and values in an encoding. */
export type DataOf<Encoding extends TransactionEncoding> = Encoding extends 'text' ? string : Uint8Array;

/** How keys and values come back. */
export interface DataCodec<Data> {
  decode(bytes: Uint8Array): Data;
}

/** Keys and values as bytes. The caller gets copies, since buffered writes and scans go on using the originals. */
const bytesCodec: DataCodec<Uint8Array> = { decode: copyToOwnBuffer };

/** Keys and values as text. */
const textCodec: DataCodec<string> = {
  decode(bytes) {
    const text = utf8TextOf(bytes);
    if (text !== undefined) return text;
    throw new TransactionError(
      'invalidArgument',
      "a key or value is no text; db.bytes, or a client with encoding 'bytes', reads it",
    );
  },
};

/** @throws {TransactionConfigError} for an unknown encoding, such as `utf8`. */
export function codecOf<Encoding extends TransactionEncoding>(
  encoding: Encoding | undefined,
): DataCodec<DataOf<Encoding>> {
  if (encoding !== undefined && encoding !== 'text' && encoding !== 'bytes') {
    throw new TransactionConfigError([`encoding: must be text or bytes, got ${String(encoding)}`]);
  }
  return (encoding === 'text' ? textCodec : bytesCodec) as DataCodec<DataOf<Encoding>>;
}

/**
 * Copies a key or value, so that the caller may reuse its bytes.
 *
 * @throws {TransactionError} with code `invalidArgument` for what is neither well-formed text nor bytes.
 */
export function toBytes(field: string, data: DataInput): Uint8Array {
  if (typeof data === 'string') {
    const bytes = utf8BytesOf(data);
    if (bytes !== undefined) return bytes;
    throw new TransactionError('invalidArgument', `${field}: has half of a surrogate pair, which UTF-8 cannot hold`);
  }
  if (types.isUint8Array(data)) return copyToBuffer(data);
  throw new TransactionError('invalidArgument', `${field}: must be text or bytes, got ${typeof data}`);
}

/**
 * As `toBytes`, for a transactional key or a bound.
 *
 * @throws {TransactionError} with code `invalidArgument` also for a key among those of collections.
 */
export function toKey(field: string, data: DataInput): Uint8Array {
  const key = toBytes(field, data);
  if (!isReservedKey(key)) return key;
  throw new TransactionError(
    'invalidArgument',
    `${field}: begins with the eight bytes that are reserved for collections`,
  );
}
