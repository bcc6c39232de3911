import type { Registry } from 'prom-client';
import type { Ledger } from '../load/ledger.ts';
import type { Tally } from '../load/tally.ts';
import { ScrapedMetrics } from './scraped-metrics.ts';

/** Adds a store's load by collection to `registry`. */
export function registerLoadMetrics(registry: Registry, ledger: Pick<Ledger, 'totals'>): void {
  const metrics = new ScrapedMetrics(registry, 'flotilla_load_');
  const counter = (name: string, help: string, read: (tally: Tally) => number): void =>
    metrics.counter(
      `${name}_total`,
      help,
      () => ledger.totals().map(({ collection, kind, tally }) => [{ kind, collection }, read(tally)] as const),
      ['kind', 'collection'],
    );
  counter('reads', 'Reads that the store has served. The 100 busiest collections are named.', ({ reads }) => reads);
  counter('writes', 'Writes that it has served.', ({ writes }) => writes);
  counter('refused_calls', 'Calls that it has refused for overload.', ({ refused }) => refused);
  counter('received_bytes', 'Bytes of keys and values in the served calls.', ({ bytesIn }) => bytesIn);
  counter('sent_bytes', 'Bytes of keys and values in their answers.', ({ bytesOut }) => bytesOut);
  counter('seconds', 'The time of those calls, from arrival to answer.', ({ timeMs }) => timeMs / 1_000);
}
