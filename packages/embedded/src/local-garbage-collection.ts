import type { Runtime } from '@flotilla/runtime';
import { type SchedulerClient, timestampCallsOf } from '@flotilla/scheduler-client';
import type { TransactionClient } from '@flotilla/transaction';

/** How long old versions of transactions' keys are kept, as on the nodes of a cluster. */
const versionLifetimeMs = 600_000;
const intervalMs = versionLifetimeMs / 2;

/**
 * Collects old versions of a database in this process, twice per version lifetime. The first run begins at once if it is overdue,
 * since a program may never run for that long. Returns a function that stops the runs.
 */
export function startLocalGarbageCollection(
  client: Pick<TransactionClient<unknown>, 'collect'>,
  schedulerClient: SchedulerClient,
  { clock, timers }: Runtime,
): () => void {
  const stopping = new AbortController();
  const collect = () => client.collect(versionLifetimeMs, stopping.signal);
  const collectIfOverdue = async (): Promise<void> => {
    const safePointMs = await timestampCallsOf(schedulerClient).getGcSafePoint();
    if (clock.wallMs() - safePointMs > versionLifetimeMs + intervalMs) await collect();
  };
  // The next run does what a failed one has left.
  collectIfOverdue().catch(() => {});
  const timer = timers.every(intervalMs, () => void collect().catch(() => {}));
  return () => {
    timer.cancel();
    stopping.abort();
  };
}
