import { Deadline, type Runtime, untilAborted } from '@flotilla/runtime';
import { type QueueSurvey, surveyQueues, type WholeQueueCalls } from '@flotilla/transaction';
import { Gauge, type Registry } from 'prom-client';

/** A scrape must not hang on the rest of the cluster. */
const scrapeWaitMs = 1_500;
const states = ['waiting', 'delayed', 'active', 'failed'] as const;

/** Adds the counts of all queues and the ages of their oldest waiting jobs to `registry`. A scrape asks nobody, and so wakes no region, unless `mayHaveQueues`. */
export function registerQueueMetrics(
  registry: Registry,
  client: WholeQueueCalls,
  runtime: Runtime,
  mayHaveQueues: () => Promise<boolean> = async () => true,
): void {
  let asking: Promise<boolean> | undefined;
  const survey = async () => {
    using deadline = new Deadline(runtime, { timeoutMs: scrapeWaitMs });
    // The question is a read of the disk, which may hang. It is not asked again meanwhile, as each such read keeps a thread of the pool.
    asking ??= mayHaveQueues().finally(() => {
      asking = undefined;
    });
    if (!(await untilAborted(asking, deadline.signal))) return [];
    // A single slow queue fails by its own time, before the others are given up.
    return await surveyQueues(client, { signal: deadline.signal, timeoutMs: scrapeWaitMs / 2 });
  };
  // A scrape collects all gauges at once, and they share one survey.
  let underWay: Promise<({ readonly name: string } & (QueueSurvey | { readonly error: string }))[]> | undefined;
  const readQueues = async () => {
    underWay ??= survey()
      .catch((error: unknown) => {
        runtime.logger.debug('the queues were not counted for a scrape', { error });
        return [];
      })
      .finally(() => {
        underWay = undefined;
      });
    return (await underWay).flatMap((queue) => ('error' in queue ? [] : [queue]));
  };
  const jobs: Gauge = new Gauge({
    name: 'flotilla_queue_jobs',
    help: 'Waiting, delayed, active and failed jobs of each queue. Every node with a replica of a queue reports the whole cluster, so take the maximum.',
    labelNames: ['queue', 'state'],
    registers: [registry],
    collect: async () => {
      const queues = await readQueues();
      jobs.reset();
      for (const queue of queues) for (const state of states) jobs.set({ queue: queue.name, state }, queue[state]);
    },
  });
  const ages: Gauge = new Gauge({
    name: 'flotilla_queue_oldest_waiting_seconds',
    help: 'For how long the oldest waiting job of each queue has been due; 0 if no job waits. Take the maximum over the nodes.',
    labelNames: ['queue'],
    registers: [registry],
    collect: async () => {
      const queues = await readQueues();
      ages.reset();
      for (const { name, oldestWaitingMs } of queues) ages.set({ queue: name }, oldestWaitingMs / 1_000);
    },
  });
}
