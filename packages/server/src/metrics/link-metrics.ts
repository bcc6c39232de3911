import type { Links } from '@flotilla/runtime';
import type { Registry } from 'prom-client';
import { ScrapedMetrics } from './scraped-metrics.ts';

/** Adds the links of this process that are down to `registry`. */
export function registerLinkMetrics(registry: Registry, links: Pick<Links, 'down'> | undefined): void {
  new ScrapedMetrics(registry).gauge(
    'flotilla_link_down',
    '1 for each address that this process uses and that is silent on the direct way. `via` is the node that relays, and empty if none does.',
    () => (links?.down ?? []).map(({ address, via = '' }) => [{ address, via }, 1] as const),
    ['address', 'via'],
  );
}
