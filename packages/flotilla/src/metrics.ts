import { type CallTallies, CancelledError, ClosedError, DeadlineExceededError, optionCheck } from '@flotilla/client';
import type { Admission } from '@flotilla/client/routing';
import { Deadline, type Runtime, untilAborted } from '@flotilla/runtime';
import { joinMetrics, registerClientMetrics, registerQueueMetrics } from '@flotilla/server/metrics';
import type { QueueCalls } from '@flotilla/transaction';
import { Registry } from 'prom-client';
import { registerCallMetrics } from './call-metrics.ts';

/** The database whose metrics are read. `closed` aborts when it closes. */
export interface MeasuredDatabase {
  readonly queues: QueueCalls;
  readonly calls: CallTallies;
  readonly admissions: Iterable<Admission> | undefined;
  readonly storeMetrics: ((signal: AbortSignal) => Promise<string>) | undefined;
  readonly runtime: Runtime;
  readonly timeoutMs: number | undefined;
  readonly closed: AbortSignal;
}

interface Limits {
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMs?: number | undefined;
}

/** Each call counts the queues anew, so it waits longer than a node's scrape, which has the stats of the last. */
const longestQueueWaitMs = 5_000;

const checkOptions = optionCheck<Limits>('metrics', { signal: true, timeoutMs: true });

/** The metrics of a database, in Prometheus's text format. @throws {ClientError} */
export async function readMetrics(database: MeasuredDatabase, given: Limits): Promise<string> {
  const options = checkOptions(given);
  const { admissions, closed, queues, runtime, storeMetrics } = database;
  if (closed.aborted) throw new ClosedError('the database is closed');
  const { signal, timeoutMs = database.timeoutMs } = options;
  using deadline = new Deadline<unknown>(
    runtime,
    { signal, timeoutMs },
    {
      timeout: (limitMs) => new DeadlineExceededError(`metrics: the database did not answer within ${limitMs} ms`),
      cancelled: (cause) => new CancelledError('the caller gave up', { cause }),
    },
  );
  const registry = new Registry();
  registerCallMetrics(registry, database.calls);
  const ending = new AbortController();
  const waitMs = Math.min(longestQueueWaitMs, (timeoutMs ?? Number.POSITIVE_INFINITY) / 2);
  registerQueueMetrics(registry, queues, runtime, undefined, { signal: ending.signal, waitMs });
  if (admissions !== undefined) registerClientMetrics(registry, () => [...admissions].map((one) => one.stats()));
  // The store comes first: queues that cannot be counted, as while a directory has no holder, would merely be left out.
  const ofStore = (await storeMetrics?.(deadline.signal)) ?? '';
  return joinMetrics(ofStore, await untilAborted(registry.metrics(), deadline.signal).finally(() => ending.abort()));
}
