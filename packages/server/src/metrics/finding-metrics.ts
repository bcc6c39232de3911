import type { Finding } from '@flotilla/scheduler-client';
import { Gauge, type Registry } from 'prom-client';

/** Adds the metric on which the alerts about health fire. It counts the findings that `read` gives at each scrape. */
export function registerFindingMetrics(
  registry: Registry,
  read: () => readonly Finding[] | Promise<readonly Finding[]>,
): void {
  const gauge: Gauge = new Gauge({
    name: 'flotilla_findings',
    help: 'The findings that `flotilla status` and the console show, by kind and severity. Every node reports the whole cluster, so take the maximum.',
    labelNames: ['kind', 'severity'],
    registers: [registry],
    async collect() {
      const findings = await read();
      gauge.reset();
      for (const { kind, severity } of findings) gauge.inc({ kind, severity });
    },
  });
}
