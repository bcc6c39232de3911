import { isReservedKey } from '@flotilla/region';
import type { TransactionClient } from './transaction-client.ts';

/** Where a key exists. */
export interface KeyPlaces {
  /** The names of the collections that have the key, in ascending order. */
  readonly collections: readonly string[];
  /** Whether transactions have the key outside of collections. */
  readonly isTransactional: boolean;
}

/** The options of {@link searchKey}. */
export interface KeySearchOptions {
  /** Ends the search, which then gives what it has found. */
  readonly signal: AbortSignal;
  /** Whether a collection is searched; `undefined` stands for the other keys of transactions. By default all are. */
  readonly includes?: ((collection: string | undefined) => boolean) | undefined;
}

/** The most collections that are asked for the key. */
const maxCollections = 64;

/** Looks for a key in transactions and collections, for the hints of tools. What cannot be read is left out, so this never rejects. */
export async function searchKey(
  client: Pick<TransactionClient<Uint8Array>, 'collection' | 'collections' | 'snapshot'>,
  key: Uint8Array,
  { includes = () => true, signal }: KeySearchOptions,
): Promise<KeyPlaces> {
  const inCollections = async (): Promise<readonly string[]> => {
    const names = (await client.collections({ signal })).filter((name) => includes(name)).slice(0, maxCollections);
    const has = (name: string) => client.collection(name, { keys: 'bytes' }).has(key, { signal });
    const found = await Promise.all(names.map((name) => has(name).catch(() => false)));
    return names.filter((_name, at) => found[at]);
  };
  const inTransactions = async (): Promise<boolean> => {
    // A stored key of a collection is also a transactional key, but belongs to other permissions.
    if (!includes(undefined) || isReservedKey(key)) return false;
    await using snapshot = await client.snapshot({ signal });
    return (await snapshot.get(key)) !== undefined;
  };
  const [collections, isTransactional] = await Promise.all([
    inCollections().catch(() => []),
    inTransactions().catch(() => false),
  ]);
  return { collections, isTransactional };
}
