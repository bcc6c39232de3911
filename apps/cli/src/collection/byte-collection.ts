import type { Collection, TransactionClient } from '@flotilla/transaction';

/** A collection whose keys and values are taken as they are stored. A value that a program wrote as JSON is its JSON text. */
export type ByteCollection = Collection<Uint8Array, Uint8Array>;

/** The collection of that name, as the commands use it. */
export function byteCollection(client: TransactionClient<Uint8Array>, name: string): ByteCollection {
  return client.collection(name, { keys: 'bytes', values: 'bytes' });
}
