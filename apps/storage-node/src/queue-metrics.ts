import { dataKey, type EngineReader } from '@flotilla/engine';
import { entriesPrefix, prefixEnd } from '@flotilla/region';
import { Deadline, type Runtime } from '@flotilla/runtime';
import { clusterKeyOf, type QueueCalls, queueCollectionPrefix, surveyQueues } from '@flotilla/transaction';
import { Gauge, type Registry } from 'prom-client';

/** A scrape must not hang on the rest of the cluster. */
const scrapeWaitMs = 1_500;
const states = ['waiting', 'delayed', 'active', 'failed'] as const;

/** Adds the counts of all queues to a node's metrics. A node whose `data` have no record of a queue asks nobody, and so wakes no region. */
export function registerQueueMetrics(
  registry: Registry,
  data: EngineReader,
  client: QueueCalls,
  runtime: Runtime,
): void {
  const first = Buffer.concat([entriesPrefix, Buffer.from(queueCollectionPrefix)]);
  const records = {
    start: dataKey('write', clusterKeyOf(first)),
    end: dataKey('write', clusterKeyOf(prefixEnd(first))),
  };
  const survey = async () => {
    if ((await data.scan({ ...records, limit: 1 })).length === 0) return [];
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
