import type { TransactionStats, TransactionStore } from '@flotilla/transaction/store';
import type { Registry } from 'prom-client';
import { ScrapedMetrics, snakeCase } from './scraped-metrics.ts';

const counters = {
  prewrites: 'Requests that locked the keys of a transaction.',
  commitsAtOnce: 'Transactions that one request committed.',
  commits: 'Requests that committed locked keys.',
  conflicts: 'Requests that found a key committed by another transaction.',
  lockedKeysMet: 'Requests that met the lock of another transaction.',
  abandoned: 'Transactions that were undone because their client was silent for too long.',
  collectedKeys: 'Keys whose old versions were collected.',
  convertedKeys: 'Keys that were converted to the layout of format 5.',
  nearbyReads: 'Requests with maxStaleMs that a replica on this node answered.',
  nearbyRefusals: 'Requests with maxStaleMs that a replica on this node left to another replica or to the leader.',
  nearbyWaits: 'Requests with maxStaleMs that waited for a newer watermark.',
  watermarks: 'Watermarks that leaders on this node established for reads with maxStaleMs.',
} satisfies Partial<Record<keyof TransactionStats, string>>;

const gauges = {
  latchedKeys: 'Keys that requests of transactions work on or wait for.',
  waitingClients: 'Clients that wait for a lock to go.',
  longestLockWaitSeconds: 'For how long a lock that is still there has kept others waiting; the longest such time.',
  heldClaims: 'Claims by which transactions that have lost a run have keys to themselves.',
  columnCacheBytes: 'The memory of the column cache, from which queries are answered.',
  rowCacheBytes: 'The memory of the row cache, from which gets, short scans and commits are answered.',
} satisfies Record<Exclude<keyof TransactionStats, keyof typeof counters | 'shortcutHits'>, string>;

/** Adds the stats of a store's transactions to `registry`; they are read at each scrape. */
export function registerTransactionMetrics(registry: Registry, transactions: Pick<TransactionStore, 'stats'>): void {
  const metrics = new ScrapedMetrics(registry, 'flotilla_transactions_');
  for (const [field, help] of entriesOf(counters)) {
    metrics.counter(`${snakeCase(field)}_total`, help, () => transactions.stats()[field] ?? 0);
  }
  const hits = () => Object.entries(transactions.stats().shortcutHits ?? {});
  metrics.counter(
    'shortcut_hits_total',
    'Times that a leader took each of its shortcuts for reads, scans and watches.',
    () => hits().map(([shortcut, count]) => [{ shortcut: snakeCase(shortcut) }, count]),
    ['shortcut'],
  );
  for (const [field, help] of entriesOf(gauges)) {
    metrics.gauge(snakeCase(field), help, () => transactions.stats()[field] ?? 0);
  }
}

function entriesOf<Field extends string>(helps: Readonly<Record<Field, string>>): [Field, string][] {
  return Object.entries(helps) as [Field, string][];
}
