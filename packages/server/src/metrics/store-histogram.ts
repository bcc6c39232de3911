import { type LatencySummary, latencyBoundsMs } from '@flotilla/raftstore';
import type { MetricValueWithName } from 'prom-client';

/** Every second bound of the store's histograms is exported: powers of two, which is fine enough for a dashboard. */
const toldBounds = latencyBoundsMs.flatMap((ms, index) => (index % 2 === 0 ? [{ index, seconds: ms / 1_000 }] : []));

/** A histogram of the store as the samples that Prometheus reads, in seconds. */
export function histogramValuesOf(name: string, summary: LatencySummary): MetricValueWithName<string>[] {
  const { buckets, count, totalMs } = summary;
  const values: MetricValueWithName<string>[] = [];
  let cumulative = 0;
  let next = 0;
  for (const { index, seconds } of toldBounds) {
    for (; next <= index; next += 1) cumulative += buckets[next] ?? 0;
    values.push({ metricName: `${name}_bucket`, labels: { le: seconds }, value: cumulative });
  }
  values.push({ metricName: `${name}_bucket`, labels: { le: '+Inf' }, value: count });
  values.push({ metricName: `${name}_sum`, labels: {}, value: totalMs / 1_000 });
  values.push({ metricName: `${name}_count`, labels: {}, value: count });
  return values;
}
