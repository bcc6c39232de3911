import { type CallTallies, type CallTally, durationBoundsMs } from '@flotilla/client';
import { ScrapedMetrics } from '@flotilla/server/metrics';
import type { MetricValueWithName, Registry } from 'prom-client';

const labelNames = ['operation', 'collection', 'index'];

/** Adds the counts, errors and durations of a program's calls to `registry`. */
export function registerCallMetrics(registry: Registry, tallies: CallTallies): void {
  const metrics = new ScrapedMetrics(registry, 'flotilla_client_');
  metrics.counter(
    'calls_total',
    'Calls of this program that have ended, with or without an error.',
    () => tallies.all.map(({ calls, labels }) => [labels, calls]),
    labelNames,
  );
  metrics.counter(
    'call_errors_total',
    "Calls that have failed, by the error's code. What the program itself has thrown is `other`.",
    () =>
      tallies.all.flatMap(({ errors, labels }) =>
        [...errors].map(([code, count]) => [{ ...labels, code }, count] as const),
      ),
    [...labelNames, 'code'],
  );
  metrics.histogram(
    'call_duration_seconds',
    'How long calls took, with their waits and retries. It has the labels of the counter of calls.',
    (name) => tallies.all.flatMap((tally) => histogramOf(name, tally)),
  );
}

function histogramOf(name: string, { calls, durations, labels, sumMs }: CallTally): MetricValueWithName<string>[] {
  let below = 0;
  const buckets = durations.map((count, at) => {
    const boundMs = durationBoundsMs[at];
    below += count;
    const le = boundMs === undefined ? '+Inf' : boundMs / 1_000;
    return { metricName: `${name}_bucket`, labels: { ...labels, le }, value: below };
  });
  return [
    ...buckets,
    { metricName: `${name}_sum`, labels, value: sumMs / 1_000 },
    { metricName: `${name}_count`, labels, value: calls },
  ];
}
