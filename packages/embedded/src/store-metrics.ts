import type { Runtime } from '@flotilla/runtime';
import { archiveFindings } from '@flotilla/scheduler-client';
import {
  registerArchiveMetrics,
  registerFindingMetrics,
  registerSizeMetrics,
  registerStoreMetrics,
  registerTransactionMetrics,
} from '@flotilla/server/metrics';
import { Registry } from 'prom-client';

/** The metrics of a store, of its transactions and of its archive, in Prometheus's text format. */
export function storeMetrics(
  store: Parameters<typeof registerStoreMetrics>[1],
  transactions: Parameters<typeof registerTransactionMetrics>[1] & {
    readonly sizes: Parameters<typeof registerSizeMetrics>[1];
  },
  archive: Parameters<typeof registerArchiveMetrics>[1] | undefined,
  runtime: Runtime,
): Promise<string> {
  const registry = new Registry();
  registerStoreMetrics(registry, store);
  registerTransactionMetrics(registry, transactions);
  registerSizeMetrics(registry, transactions.sizes, runtime);
  if (archive !== undefined) {
    registerArchiveMetrics(registry, archive);
    registerFindingMetrics(registry, () => [archive() ?? []].flat().flatMap(archiveFindings));
  }
  return registry.metrics();
}
