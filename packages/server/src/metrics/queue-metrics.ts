import { Deadline, type Runtime } from '@flotilla/runtime';
import { type QueueCalls, surveyQueues } from '@flotilla/transaction';
import { Gauge, type Registry } from 'prom-client';

/** A scrape must not hang on the rest of the cluster. */
const scrapeWaitMs = 1_500;
const states = ['waiting', 'delayed', 'active', 'failed'] as const;

/** Adds the counts of all queues to `registry`. A scrape asks nobody, and so wakes no region, unless `mayHaveQueues`. */
export function registerQueueMetrics(
  registry: Registry,
  client: QueueCalls,
  runtime: Runtime,
  mayHaveQueues: () => Promise<boolean> = async () => true,
): void {
  const survey = async () => {
    if (!(await mayHaveQueues())) return [];
    using deadline = new Deadline(runtime, { timeoutMs: scrapeWaitMs });
    // A single slow queue fails by its own time, before the others are given up.
    return await surveyQueues(client, { signal: deadline.signal, timeoutMs: scrapeWaitMs / 2 });
  };
  const gauge: Gauge = new Gauge({
    name: 'flotilla_queue_jobs',
    help: 'Waiting, delayed, active and failed jobs of each queue. Every node with a replica of a queue reports the whole cluster, so take the maximum.',
    labelNames: ['queue', 'state'],
    registers: [registry],
    collect: async () => {
      const queues = await survey().catch((error: unknown) => {
        runtime.logger.debug('the queues were not counted for a scrape', { error });
        return [];
      });
      gauge.reset();
      for (const queue of queues) {
        if (!('error' in queue)) for (const state of states) gauge.set({ queue: queue.name, state }, queue[state]);
      }
    },
  });
}
