import { defaultRawClientConfig, type RawClient } from '@flotilla/client';
import type { KeyAccess } from './cluster-connection.ts';

/** The raw keys behind the calls that commands make. `bulkClient` takes many writes at once. */
export function rawAccess(clusterId: number, client: RawClient, bulkClient: () => RawClient): KeyAccess {
  const { maxKeyBytes, maxValueBytes } = defaultRawClientConfig;
  return {
    clusterId,
    limits: { maxKeyBytes, maxValueBytes },
    get: (key, signal) => client.get(key, { signal }),
    put: (key, value, signal) => client.put(key, value, { signal }),
    putMany: (pairs, signal) => bulkClient().putMany(pairs, { signal }),
    delete: (key, signal) => client.delete(key, { signal }),
    deleteRange: ({ start, end }, onProgress, signal) =>
      bulkClient().deleteRange({ start, end, all: true }, { onProgress, signal }),
    scanPages: ({ start, end, reverse }, limit, signal) => client.scanPages({ start, end, limit, reverse }, { signal }),
  };
}
