import type { kvrpcpb } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import { queueCollectionPrefix } from '@flotilla/transaction';
import { Gauge, type Registry } from 'prom-client';
import { Collector } from './collector.ts';

/** The collections that have series of their own. */
const mostCollections = 50;

/** Adds the sizes of the collections on a store's disk to `registry`. They are estimated there, so a scrape asks nobody and wakes no region. */
export function registerSizeMetrics(
  registry: Registry,
  store: { ofStore(): Promise<readonly kvrpcpb.StoredSize[]> },
  runtime: Runtime,
): void {
  let sizes: readonly kvrpcpb.StoredSize[] = [];
  const gather = async (): Promise<boolean> => {
    sizes = await store.ofStore();
    return true;
  };
  const collector = new Collector(registry, { name: 'sizes', runtime, gather });
  const gauge: Gauge = new Gauge({
    name: 'flotilla_collection_stored_bytes',
    help: `An estimate of what each collection, its indexes, or each queue takes on this node's disk. All but the ${mostCollections} largest are added up under an empty name.`,
    labelNames: ['collection', 'kind'],
    registers: [registry],
    async collect() {
      await collector.refresh();
      const named = largestOf(sizes);
      gauge.reset();
      for (const { bytes, collection, indexId } of sizes) {
        const ofEntries = collection.startsWith(queueCollectionPrefix) ? 'queue' : 'collection';
        gauge.inc(
          { collection: named.has(collection) ? collection : '', kind: indexId === '' ? ofEntries : 'index' },
          bytes,
        );
      }
    },
  });
}

function largestOf(sizes: readonly kvrpcpb.StoredSize[]): Set<string> {
  const totals = new Map<string, number>();
  for (const { bytes, collection } of sizes) totals.set(collection, (totals.get(collection) ?? 0) + bytes);
  const largest = [...totals].sort(([, left], [, right]) => right - left).slice(0, mostCollections);
  return new Set(largest.map(([collection]) => collection));
}
