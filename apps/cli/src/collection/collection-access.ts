import type { Pair } from '@flotilla/client';
import type { DataAccess, KeyAccess, KeyRange } from '../cluster-connection.ts';
import { collectionLimits } from '../collection-limits.ts';
import type { EntryQueries } from '../entry-queries.ts';
import { byteCollection } from './byte-collection.ts';
import { pairPages } from './pair-pages.ts';

const noValue = new Uint8Array(0);

/** The keys of a collection behind the calls that commands make for raw keys. Rejects if the cluster cannot keep collections. */
export async function collectionAccess(
  connection: DataAccess,
  name: string,
  { interrupt, timeoutMs }: { readonly interrupt: AbortSignal; readonly timeoutMs: number },
): Promise<KeyAccess> {
  const client = await connection.transactions();
  const collection = byteCollection(client, name);
  const limits = { signal: interrupt, timeoutMs };
  // Even this read of no keys needs a timestamp, so a cluster that gives none fails here, before `load` begins its retries.
  await collection.getMany([], limits);
  return {
    clusterId: connection.clusterId,
    limits: collectionLimits,
    queries: {
      entries: (keys) =>
        client.collection(name, { keys: keys as 'bytes', values: 'bytes' }) as ReturnType<EntryQueries['entries']>,
      limits,
      indexes: () => collection.indexes(limits),
    },
    get: (key, signal) => collection.get(key, { signal, timeoutMs }),
    put: async (key, value, signal, ttlMs) => {
      await collection.put(key, value, { signal, timeoutMs, ttlMs });
    },
    putMany: async (pairs, signal) => {
      for await (const page of pairPages(pairs)) {
        const writes = page.map(({ expiresAt, key, value }) => ({ type: 'put' as const, key, value, expiresAt }));
        await collection.batch(writes, { signal, timeoutMs });
      }
    },
    delete: (key, signal) => collection.delete(key, { signal, timeoutMs }),
    // `clear` would not tell how far it has come, nor how many keys are gone after a failure.
    deleteRange: async (range, onProgress, signal) => {
      let deleted = 0;
      for await (const page of pairPages(withoutValues(collection.keys(boundsOf(range), { signal, timeoutMs })))) {
        const writes = page.map(({ key }) => ({ type: 'delete' as const, key }));
        await collection.batch(writes, { signal, timeoutMs });
        deleted += page.length;
        onProgress(deleted);
      }
    },
    scanPages: (range, limit, signal) =>
      pairPages(collection.scan({ ...boundsOf(range), limit, reverse: range.reverse }, { signal, timeoutMs })),
  };
}

/** A range as a collection's calls take it. */
export function boundsOf({ end, start }: KeyRange): {
  readonly start: Uint8Array;
  readonly end: Uint8Array | undefined;
} {
  return { start, end: end.length === 0 ? undefined : end };
}

async function* withoutValues(keys: AsyncIterable<Uint8Array>): AsyncGenerator<Pair> {
  for await (const key of keys) yield { key, value: noValue };
}
