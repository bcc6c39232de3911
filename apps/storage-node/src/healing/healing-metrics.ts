import type { RenewalRecord } from '@flotilla/server';
import { Counter, Gauge, type Registry } from 'prom-client';
import type { NodePart } from './found-damage.ts';
import type { HealingState } from './healing-state.ts';

const parts: readonly NodePart[] = ['store', 'member'];

/** Adds the figures of a node's restarts and renewals. Those of renewals come from the data directory, and so outlast the process. */
export function registerHealingMetrics(
  registry: Registry,
  healing: HealingState,
  renewalOf: (part: NodePart) => RenewalRecord | undefined,
): void {
  const registers = [registry];
  const restarts: Counter = new Counter({
    name: 'flotilla_node_damage_restarts_total',
    help: 'Times that the node started again inside its process, because it found damage while it ran.',
    registers,
    collect: () => {
      restarts.reset();
      restarts.inc(healing.restarts);
    },
  });
  const renewals: Counter = new Counter({
    name: 'flotilla_node_renewals_total',
    help: "Times that the node gave up its damaged store, or its damaged member of the scheduler, in the data directory's life.",
    labelNames: ['part'],
    registers,
    collect: () => {
      renewals.reset();
      for (const part of parts) renewals.inc({ part }, renewalOf(part)?.count ?? 0);
    },
  });
  const gauge = (name: string, help: string, read: (part: NodePart) => number): void => {
    const metric: Gauge = new Gauge({
      name: `flotilla_node_${name}`,
      help,
      labelNames: ['part'],
      registers,
      collect: () => {
        for (const part of parts) metric.set({ part }, read(part));
      },
    });
  };
  gauge('last_renewal_timestamp_seconds', 'Unix time of the latest renewal; 0 if there was none.', (part) => {
    return Math.floor((renewalOf(part)?.atMs ?? 0) / 1_000);
  });
  gauge(
    'awaits_renewal',
    '1 while the part is damaged and the node waits until the cluster can do without it.',
    (part) => {
      return healing.damage[part] === undefined ? 0 : 1;
    },
  );
}
