import type { Registry } from 'prom-client';
import type { AdmissionController } from '../admission/admission-controller.ts';
import type { WorkQueueStats } from '../admission/work-queue.ts';
import { ScrapedMetrics } from './scraped-metrics.ts';

/** Adds the stats of a store's admission controller to `registry`. The label `work` is `writes`, `reads` or `passes`. */
export function registerAdmissionMetrics(registry: Registry, admission: Pick<AdmissionController, 'stats'>): void {
  const metrics = new ScrapedMetrics(registry, 'flotilla_admission_');
  const workQueues = () => Object.entries(admission.stats().workQueues);
  const byWorkQueue = (read: (stats: WorkQueueStats) => number) => () =>
    workQueues().map(([work, stats]) => [{ work }, read(stats)] as const);
  const gauge = (name: string, help: string, field: 'limit' | 'working' | 'waiting' | 'waitingBytes'): void =>
    metrics.gauge(
      name,
      help,
      byWorkQueue((stats) => stats[field]),
      ['work'],
    );
  gauge(
    'limit',
    'The work that the store admits at once, in requests on one small key. It follows their delay.',
    'limit',
  );
  gauge('working', 'The work that is under way, in the same unit.', 'working');
  gauge('waiting_requests', 'Requests that wait for admission.', 'waiting');
  gauge('waiting_bytes', 'Bytes of keys and values in the requests that wait.', 'waitingBytes');
  metrics.counter(
    'waits_total',
    'Requests that have begun after a wait.',
    byWorkQueue(({ waited }) => waited),
    ['work'],
  );
  metrics.counter(
    'wait_seconds_total',
    'The sum of those waits.',
    byWorkQueue(({ waitedMs }) => waitedMs / 1_000),
    ['work'],
  );
  metrics.counter(
    'refused_requests_total',
    "Requests that were not begun: behind their client's `backlog`, at their `deadline`, for want of `memory`, or because the caller was `gone`.",
    () =>
      workQueues().flatMap(([work, { refused }]) =>
        Object.entries(refused).map(([cause, count]) => [{ work, cause }, count] as const),
      ),
    ['work', 'cause'],
  );
  metrics.counter(
    'refused_by_clients_total',
    'Calls that clients have ended with a refusal for overload. A client reports each to one of its stores.',
    () => admission.stats().refusedByClients,
  );
}

/** What the clients of a database know of their own admission. */
export interface CallStats {
  readonly limit: number;
  readonly waiting: number;
  readonly waited: number;
  readonly waitedMs: number;
  readonly refused: number;
}

/** Adds the stats of one database's clients to `registry`. */
export function registerClientMetrics(registry: Registry, read: () => readonly CallStats[]): void {
  const metrics = new ScrapedMetrics(registry, 'flotilla_client_');
  const sumOf = (field: keyof CallStats) => () => read().reduce((sum, stats) => sum + stats[field], 0);
  metrics.gauge('waiting_calls', 'Calls of this program that wait for their turn.', sumOf('waiting'));
  metrics.gauge(
    'call_limit',
    'The work that this program gives the database at once. It falls while stores are crowded.',
    () => Math.min(...read().map(({ limit }) => limit)),
  );
  metrics.counter('waits_total', 'Calls that have begun after a wait.', sumOf('waited'));
  metrics.counter('wait_seconds_total', 'The sum of those waits.', () => sumOf('waitedMs')() / 1_000);
  metrics.counter('refused_calls_total', 'Calls that were refused for overload.', sumOf('refused'));
}
