import { flotillapb } from '@flotilla/protocol';
import type { LatencySummary, StoreMetricsSnapshot } from '@flotilla/raftstore';
import { storeCounters, storeGauges, storeLatencies } from './store-stats.ts';

/** A store's stats as the admin service tells them. */
export function storeMetricsMessage(stats: StoreMetricsSnapshot): flotillapb.StoreMetrics {
  return {
    latencies: storeLatencies.map(({ field, name }) => latencyMessage(name, stats[field])),
    counters: storeCounters.map(({ field, name }) => ({ name, value: stats[field] ?? 0 })),
    gauges: storeGauges.map(({ field, name }) => ({ name, value: stats[field] ?? 0 })),
    workers: Object.entries(stats.workers).map(([name, worker]) => flotillapb.WorkerStatus.create({ name, ...worker })),
  };
}

function latencyMessage(name: string, summary: LatencySummary): flotillapb.StageLatency {
  const { count, totalMs, p50Ms, p99Ms, maxMs } = summary;
  return {
    name,
    count,
    totalUs: microseconds(totalMs),
    p50Us: microseconds(p50Ms),
    p99Us: microseconds(p99Ms),
    maxUs: microseconds(maxMs),
  };
}

function microseconds(ms: number): number {
  return Math.round(ms * 1_000);
}
