import type { CallObserver } from '@flotilla/rpc/server';
import type { MetricValueWithName, Registry } from 'prom-client';
import { codeOfAnswer } from './answer-code.ts';
import { ScrapedMetrics } from './scraped-metrics.ts';

/** Upper bounds of the histogram's buckets, inclusive. */
const boundsMs = [0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000] as const;

/** The calls of one method. */
class MethodStats {
  readonly method: string;
  readonly calls = new Map<number, number>();
  /** Calls in each bucket; the last has those beyond all bounds. */
  readonly buckets = new Float64Array(boundsMs.length + 1);
  totalMs = 0;

  constructor(path: string) {
    this.method = path.slice(path.lastIndexOf('/') + 1);
  }

  add(statusCode: number, durationMs: number): void {
    this.calls.set(statusCode, (this.calls.get(statusCode) ?? 0) + 1);
    this.totalMs += durationMs;
    let bucket = 0;
    while (bucket < boundsMs.length && durationMs > (boundsMs[bucket] as number)) bucket += 1;
    this.buckets[bucket] = (this.buckets[bucket] as number) + 1;
  }
}

/**
 * Adds the stats of calls to `registry`; the observer is handed to the services. Calls are counted here and reported
 * at each scrape, because the library's own metrics cost more for each call than the call's command itself.
 */
export function registerCallMetrics(registry: Registry): CallObserver {
  const methods = new Map<string, MethodStats>();
  const metrics = new ScrapedMetrics(registry, 'flotilla_grpc_');
  const counts = () =>
    [...methods.values()].flatMap(({ calls, method }) => [...calls].map(([code, n]) => [{ method, code }, n] as const));
  metrics.counter(
    'calls_total',
    'gRPC calls that ended, by method and status code. A failure inside an answer counts too: 10 is a lock, a claim or a conflict, 8 a busy store, and 14 a changed leader or region.',
    counts,
    ['method', 'code'],
  );
  metrics.histogram('call_seconds', 'How long single-request gRPC calls took, by method.', (name) =>
    [...methods.values()].flatMap((stats) => valuesOf(name, stats)),
  );
  return (path, statusCode, durationMs, answer) => {
    methods.getOrInsertComputed(path, () => new MethodStats(path)).add(statusCode || codeOfAnswer(answer), durationMs);
  };
}

function valuesOf(name: string, { buckets, method, totalMs }: MethodStats): MetricValueWithName<string>[] {
  const values: MetricValueWithName<string>[] = [];
  let cumulative = 0;
  for (const [index, boundMs] of boundsMs.entries()) {
    cumulative += buckets[index] as number;
    const labels = { le: boundMs / 1_000, method };
    values.push({ metricName: `${name}_bucket`, labels, value: cumulative });
  }
  const count = cumulative + (buckets.at(-1) as number);
  values.push({ metricName: `${name}_bucket`, labels: { le: '+Inf', method }, value: count });
  values.push({ metricName: `${name}_sum`, labels: { method }, value: totalMs / 1_000 });
  values.push({ metricName: `${name}_count`, labels: { method }, value: count });
  return values;
}
