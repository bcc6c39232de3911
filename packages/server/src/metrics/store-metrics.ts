import { flotillapb } from '@flotilla/protocol';
import type { RaftStoreHandle, StoreMetricsSnapshot } from '@flotilla/raftstore';
import type { Registry } from 'prom-client';
import { admissionControllerOf } from '../admission/admission-controller.ts';
import { registerAdmissionMetrics } from './admission-metrics.ts';
import { registerLoadMetrics } from './load-metrics.ts';
import { ScrapedMetrics } from './scraped-metrics.ts';
import { histogramValuesOf } from './store-histogram.ts';
import { storeCounters, storeGauges, storeLatencies } from './store-stats.ts';

/** The part of a store that metrics are read from. */
export interface MeasuredStore extends Pick<RaftStoreHandle, 'status'> {
  /** Counters and histograms, where the store keeps them. */
  metrics?(): StoreMetricsSnapshot;
}

/** Adds a store's stats to `registry`, with those of its admission controller if that is open; they are read from the store at each scrape. */
export function registerStoreMetrics(registry: Registry, store: MeasuredStore): void {
  const scraped = new ScrapedMetrics(registry, 'flotilla_store_');
  registerRegionGauges(scraped, store);
  const admission = admissionControllerOf(store);
  if (admission !== undefined) {
    registerAdmissionMetrics(registry, admission);
    registerLoadMetrics(registry, admission.ledger);
  }
  const { metrics } = store;
  if (metrics === undefined) return;
  const read = (): StoreMetricsSnapshot => metrics.call(store);
  registerStoreStats(scraped, read);
  registerWorkerStats(scraped, read);
}

function registerRegionGauges(metrics: ScrapedMetrics, store: MeasuredStore): void {
  const gauge = (name: string, help: string, read: (regions: readonly flotillapb.RegionStatus[]) => number): void =>
    metrics.gauge(name, help, () => read(store.status()));
  gauge('regions', 'Peers of regions on this store.', (regions) => regions.length);
  gauge('leaders', 'Regions that this store leads.', (regions) => regions.filter(isLeader).length);
  gauge('leaderless_regions', 'Regions whose leader this store does not know.', (regions) => {
    return regions.filter((region) => region.leader === undefined).length;
  });
  gauge('apply_lag_entries', 'Entries that are committed and not yet applied, over all regions.', (regions) => {
    return regions.reduce((sum, region) => sum + Math.max(0, region.commitIndex - region.appliedIndex), 0);
  });
  gauge('raft_log_entries', 'Entries in the raft logs, over all regions.', (regions) => {
    return regions.reduce((sum, region) => sum + Math.max(0, region.lastIndex + 1 - region.firstIndex), 0);
  });
  gauge('approximate_bytes', 'Bytes of keys and values, roughly, over all regions.', (regions) => {
    return regions.reduce((sum, region) => sum + region.approximateSize, 0);
  });
}

function registerStoreStats(metrics: ScrapedMetrics, read: () => StoreMetricsSnapshot): void {
  for (const { field, name, help } of storeCounters) metrics.counter(`${name}_total`, help, () => read()[field] ?? 0);
  for (const { field, name, help } of storeGauges) metrics.gauge(name, help, () => read()[field] ?? 0);
  for (const { field, name, help } of storeLatencies) {
    metrics.histogram(`${name}_seconds`, help, (wholeName) => histogramValuesOf(wholeName, read()[field]));
  }
}

function registerWorkerStats(metrics: ScrapedMetrics, read: () => StoreMetricsSnapshot): void {
  const workers = () => Object.entries(read().workers);
  const byWorker = (field: 'replaced' | 'pending') => () =>
    workers().map(([worker, stats]) => [{ worker }, stats[field]] as const);
  const outcomes = ['done', 'failed', 'retried'] as const;
  metrics.counter(
    'tasks_total',
    'Tasks of each worker: done, failed for good, or attempted again.',
    () =>
      workers().flatMap(([worker, stats]) => outcomes.map((outcome) => [{ worker, outcome }, stats[outcome]] as const)),
    ['worker', 'outcome'],
  );
  metrics.counter('workers_replaced_total', 'Times that a worker failed and was replaced.', byWorker('replaced'), [
    'worker',
  ]);
  metrics.gauge('tasks_pending', 'Tasks of each worker that wait or run.', byWorker('pending'), ['worker']);
}

function isLeader({ role }: flotillapb.RegionStatus): boolean {
  return role === flotillapb.RaftRole.Leader;
}
