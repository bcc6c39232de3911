// What there is beside the raw keys. The node reads with its own rights, so each answer is narrowed to those of the sender.
import { spanOfKey } from '@flotilla/security';
import { collectionSizes, queueCollectionPrefix, searchKey } from '@flotilla/transaction';
import type { DataElsewhere, DataSizes, DataSpaces } from '../api/data.ts';
import type { ClusterAccess } from '../cluster/cluster-access.ts';
import { type Allows, readsPrefix, usesKey } from './key-permission.ts';

/** The key spaces that a sender may browse. */
export async function readSpaces({ transactions }: ClusterAccess, allows: Allows): Promise<DataSpaces> {
  const names = allows({ type: 'area', area: 'collections' }) ? await transactions.collections() : [];
  return {
    hasRaw: allows({ type: 'area', area: 'raw' }),
    collections: names.filter((name) => allows(readsPrefix(name, new Uint8Array(0)))),
  };
}

/** The sizes of what a sender may read. */
export async function readSizes({ transactions }: ClusterAccess, allows: Allows): Promise<DataSizes> {
  const all = allows({ type: 'area', area: 'collections' }) ? await collectionSizes(transactions) : [];
  const sizes = all
    .filter(({ collection }) => allows(readsPrefix(collection, new Uint8Array(0))))
    .map((size) => ({ ...size, queue: queueOf(size.collection) }));
  return { sizes: sizes.sort((left, right) => right.approximateBytes - left.approximateBytes) };
}

/** The name of the queue whose records a collection holds; `undefined` for any other collection. */
export function queueOf(collection: string): string | undefined {
  return collection.startsWith(queueCollectionPrefix) ? collection.slice(queueCollectionPrefix.length) : undefined;
}

/** Where else a key exists. What cannot be read before `signal` aborts is left out. */
export async function readElsewhere(
  access: ClusterAccess,
  key: Uint8Array,
  allows: Allows,
  signal: AbortSignal,
): Promise<DataElsewhere> {
  const mayRead = (area: 'transactions' | 'coordination'): boolean => {
    return allows({ type: 'keys', area, access: 'read', ...spanOfKey(key) });
  };
  const includes = (name: string | undefined): boolean => {
    return name === undefined ? mayRead('transactions') : allows(usesKey('read', name, key));
  };
  const [places, isInCoordination] = await Promise.all([
    searchKey(access.transactions, key, { includes, signal }),
    mayRead('coordination') &&
      access.coordinator.backend.range({ key }, { signal }).then(
        ({ kvs }) => kvs.length > 0,
        () => false,
      ),
  ]);
  return { ...places, isInCoordination };
}
