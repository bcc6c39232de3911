import type { Runtime } from '@flotilla/runtime';
import { type QueueCalls, type QueueSurvey, surveyEachQueue } from '@flotilla/transaction';
import { Gauge, type Registry } from 'prom-client';
import { Collector, type CollectorOptions } from './collector.ts';

/** A single slow queue fails by its own time, before the others are given up. */
const queueTimeoutMs = 3_000;
/** The stats of a queue that cannot be read are reported for this long, so that its alert goes on. */
const keptMs = 300_000;
const states = ['waiting', 'delayed', 'active', 'failed'] as const;

/** Adds the counts of all queues and the ages of their oldest waiting jobs to `registry`. A scrape asks nobody, and so wakes no region, unless `mayHaveQueues`. */
export function registerQueueMetrics(
  registry: Registry,
  client: QueueCalls,
  runtime: Runtime,
  mayHaveQueues: () => Promise<boolean> = async () => true,
  limits: Pick<CollectorOptions, 'signal' | 'waitMs'> = {},
): void {
  const { clock } = runtime;
  const known = new Map<string, QueueSurvey & { readonly name: string; readonly atMs: number }>();
  const gather = async (signal: AbortSignal): Promise<boolean> => {
    const gone = new Set(known.keys());
    let isComplete = true;
    if (await mayHaveQueues()) {
      await surveyEachQueue(client, { signal, timeoutMs: queueTimeoutMs }, (queue) => {
        gone.delete(queue.name);
        if ('error' in queue) isComplete = false;
        else known.set(queue.name, { ...queue, atMs: clock.monotonicMs() });
      });
    }
    for (const name of gone) known.delete(name);
    return isComplete;
  };
  const collector = new Collector(registry, { name: 'queues', runtime, gather, ...limits });
  const readQueues = async () => {
    await collector.refresh();
    const nowMs = clock.monotonicMs();
    return [...known.values()].filter(({ atMs }) => nowMs - atMs < keptMs);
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
