import type { TransactionFigures, TransactionStore } from '@flotilla/transaction/store';
import { Counter, Gauge, type Registry } from 'prom-client';

const counters = {
  prewrites: 'Requests that locked the keys of a transaction.',
  commitsAtOnce: 'Transactions that one request committed.',
  commits: 'Requests that committed locked keys.',
  conflicts: 'Requests that found a key committed by another transaction.',
  lockedKeysMet: 'Requests that met the lock of another transaction.',
  abandoned: 'Transactions that were undone because their client was silent for too long.',
  collectedKeys: 'Keys whose old versions were collected.',
} satisfies Partial<Record<keyof TransactionFigures, string>>;

const gauges = {
  latchedKeys: 'Keys that requests of transactions work on or wait for.',
  waitingClients: 'Clients that wait for a lock to go.',
} satisfies Record<Exclude<keyof TransactionFigures, keyof typeof counters | 'shortcutHits'>, string>;

/** Adds the figures of a store's transactions to `registry`; they are read at each scrape. */
export function registerTransactionMetrics(registry: Registry, transactions: Pick<TransactionStore, 'figures'>): void {
  const registers = [registry];
  for (const [field, help] of entriesOf(counters)) {
    const metric: Counter = new Counter({
      name: `flotilla_transactions_${snakeCase(field)}_total`,
      help,
      registers,
      collect: () => {
        metric.reset();
        metric.inc(transactions.figures()[field]);
      },
    });
  }
  const hits: Counter = new Counter({
    name: 'flotilla_transactions_shortcut_hits_total',
    help: 'Times that a leader took each of its shortcuts for reads, scans and watches.',
    labelNames: ['shortcut'],
    registers,
    collect: () => {
      hits.reset();
      for (const [shortcut, count] of Object.entries(transactions.figures().shortcutHits ?? {}))
        hits.inc({ shortcut: snakeCase(shortcut) }, count);
    },
  });
  for (const [field, help] of entriesOf(gauges)) {
    const metric: Gauge = new Gauge({
      name: `flotilla_transactions_${snakeCase(field)}`,
      help,
      registers,
      collect: () => metric.set(transactions.figures()[field]),
    });
  }
}

function entriesOf<Field extends string>(helps: Readonly<Record<Field, string>>): [Field, string][] {
  return Object.entries(helps) as [Field, string][];
}

function snakeCase(field: string): string {
  return field.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}
