import { registerStoreMetrics, registerTransactionMetrics } from '@flotilla/server/metrics';
import { Registry } from 'prom-client';

/** The metrics of a store and of its transactions, in Prometheus's text format. */
export function storeMetrics(
  store: Parameters<typeof registerStoreMetrics>[1],
  transactions: Parameters<typeof registerTransactionMetrics>[1],
): Promise<string> {
  const registry = new Registry();
  registerStoreMetrics(registry, store);
  registerTransactionMetrics(registry, transactions);
  return registry.metrics();
}
