import type { CallObserver } from '@flotilla/rpc/server';
import type { SchedulerStatus } from '@flotilla/scheduler';
import { Registry } from 'prom-client';
import { registerCallMetrics } from './call-metrics.ts';
import { ScrapedMetrics } from './scraped-metrics.ts';

/** The metrics of a scheduler. */
export interface SchedulerMetrics {
  readonly registry: Registry;
  /** Hears of calls; handed to the service. */
  readonly observe: CallObserver;
}

/** The status that metrics are read from. A stat that is left out counts as 0. */
type MeasuredStatus = Omit<SchedulerStatus, 'refusedRegionCount'> & {
  readonly refusedRegionCount?: number;
  readonly isLeading?: boolean;
};

/** A registry with the gauges of `core`, which are read at each scrape, and the counters of its calls. */
export function createSchedulerMetrics(core: { status(): MeasuredStatus }): SchedulerMetrics {
  const registry = new Registry();
  registerSchedulerMetrics(registry, () => core.status());
  return { registry, observe: registerCallMetrics(registry) };
}

/**
 * Adds the stats of a scheduler's member to `registry`. While `statusOf` gives nothing, as in a node that runs no member, the series have
 * no samples: a 0 would read as a failed scheduler.
 */
export function registerSchedulerMetrics(registry: Registry, statusOf: () => MeasuredStatus | undefined): void {
  const metrics = new ScrapedMetrics(registry, 'flotilla_scheduler_');
  const samplesOf = (read: (status: MeasuredStatus) => number) => () => {
    const status = statusOf();
    return status === undefined ? [] : read(status);
  };
  const gauge = (name: string, help: string, read: (status: MeasuredStatus) => number): void =>
    metrics.gauge(name, help, samplesOf(read));
  const counter: typeof gauge = (name, help, read) => metrics.counter(name, help, samplesOf(read));
  gauge('healthy', '1 while the storage works, 0 once it has failed.', (status) => Number(status.isHealthy));
  gauge('leading', '1 on the member that leads. The other members report 0 in all series but healthy.', (status) => {
    return Number(status.isLeading ?? false);
  });
  gauge('bootstrapped', '1 once the cluster has its first store.', (status) => Number(status.isBootstrapped));
  gauge('stores', 'Stores that have ever registered.', (status) => status.storeCount);
  gauge('regions', 'Regions that are known.', (status) => status.regionCount);
  gauge(
    'refused_regions',
    'Regions whose leaders are refused again and again.',
    (status) => status.refusedRegionCount ?? 0,
  );
  counter('region_heartbeats_accepted_total', 'Region heartbeats taken in since the start.', (status) => {
    return status.heartbeatsAccepted;
  });
  counter(
    'region_heartbeats_refused_total',
    'Region heartbeats refused as stale or malformed since the start.',
    (status) => {
      return status.heartbeatsRefused;
    },
  );
}
