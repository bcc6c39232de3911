import type { Runtime } from '@flotilla/runtime';
import { collectDefaultMetrics, type Gauge, type Registry } from 'prom-client';
import { EventLoopLag } from './event-loop-lag.ts';

/** prom-client's own sampling of the event loop cannot be turned off, only made rare. */
const rarelyMs = 2 ** 30;

/**
 * Adds prom-client's usual metrics of a process, with the lag of the event loop from an `EventLoopLag`. Returns a function that ends that
 * sampling. What prom-client itself observes cannot be stopped.
 */
export function registerProcessMetrics(registry: Registry, runtime: Pick<Runtime, 'clock' | 'timers'>): () => void {
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: rarelyMs });
  const lag = new EventLoopLag(runtime, () => {
    const { system, user } = process.cpuUsage();
    return (system + user) / 1_000;
  });
  const gaugeOf = (name: string) => registry.getSingleMetric(`nodejs_eventloop_lag_${name}_seconds`) as Gauge;
  // A scrape reads the gauges in order. The library sets them when it reads the one before `min`, so these values replace the library's.
  Object.assign(gaugeOf('min'), {
    collect: () => {
      for (const [name, seconds] of Object.entries(lag.take())) gaugeOf(name).set(seconds);
    },
  });
  return () => lag.close();
}
