export { registerArchiveMetrics } from './archive-metrics.ts';
export { registerFindingMetrics } from './finding-metrics.ts';
export { registerQueueMetrics } from './queue-metrics.ts';
export { registerStoreMetrics } from './store-metrics.ts';
export { registerTransactionMetrics } from './transaction-metrics.ts';
