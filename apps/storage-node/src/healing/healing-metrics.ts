import { type RenewalRecord, ScrapedMetrics } from '@flotilla/server';
import type { Registry } from 'prom-client';
import type { NodePart } from './found-damage.ts';
import type { HealingState } from './healing-state.ts';

const parts: readonly NodePart[] = ['store', 'member'];

/** Adds the stats of a node's restarts and renewals. Those of renewals come from the data directory, and so outlast the process. */
export function registerHealingMetrics(
  registry: Registry,
  healing: HealingState,
  renewalOf: (part: NodePart) => RenewalRecord | undefined,
): void {
  const metrics = new ScrapedMetrics(registry, 'flotilla_node_');
  const byPart = (read: (part: NodePart) => number) => () => parts.map((part) => [{ part }, read(part)] as const);
  metrics.counter(
    'damage_restarts_total',
    'Times that the node started again inside its process, because it found damage while it ran.',
    () => healing.restarts,
  );
  metrics.counter(
    'renewals_total',
    "Times that the node gave up its damaged store, or its damaged member of the scheduler, in the data directory's life.",
    byPart((part) => renewalOf(part)?.count ?? 0),
    ['part'],
  );
  metrics.gauge(
    'last_renewal_timestamp_seconds',
    'Unix time of the latest renewal; 0 if there was none.',
    byPart((part) => Math.floor((renewalOf(part)?.atMs ?? 0) / 1_000)),
    ['part'],
  );
  metrics.gauge(
    'awaits_renewal',
    '1 while the part is damaged and the node waits until the cluster can do without it.',
    byPart((part) => (healing.damage[part] === undefined ? 0 : 1)),
    ['part'],
  );
}
