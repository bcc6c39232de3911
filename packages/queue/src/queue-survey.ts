import type { CollectionCallOptions } from '@flotilla/collection';
import { runBounded } from '@flotilla/runtime';
import type { QueueCalls, QueueCounts, QueueSurvey } from './queue-calls.ts';
import { limits } from './queue-limits.ts';
import type { QueueDependencies } from './queue-store.ts';
import { surveySmallQueues } from './small-queues.ts';
import { StoredQueue } from './stored-queue.ts';

/** A queue with its counts, or with the reason why they could not be read. */
export type SurveyedQueue = Surveyed<QueueCounts>;

type Surveyed<Counts> = { readonly name: string } & (Counts | { readonly error: string });

/** The member by which a client of stored queues lets a survey read many of them together. */
export const queueDependencies: unique symbol = Symbol('queueDependencies');

/** The counts of all queues and the ages of their oldest waiting jobs, in the order of their names. A queue that cannot be read does not hide the others. */
export function surveyQueues(client: QueueCalls, options?: CollectionCallOptions): Promise<Surveyed<QueueSurvey>[]>;
/** Queues that a program has made itself tell only their counts. */
export function surveyQueues(client: QueueCalls, options?: CollectionCallOptions): Promise<SurveyedQueue[]>;
export async function surveyQueues(client: QueueCalls, options?: CollectionCallOptions): Promise<SurveyedQueue[]> {
  const surveyed: SurveyedQueue[] = [];
  await surveyEachQueue(client, options, (queue) => surveyed.push(queue));
  return surveyed.sort((left, right) => (left.name < right.name ? -1 : 1));
}

/** As `surveyQueues`, but hands over each queue as soon as it is read, in any order. */
export function surveyEachQueue(
  client: QueueCalls,
  options: CollectionCallOptions | undefined,
  onQueue: (queue: Surveyed<QueueSurvey>) => void,
): Promise<void>;
export function surveyEachQueue(
  client: QueueCalls,
  options: CollectionCallOptions | undefined,
  onQueue: (queue: SurveyedQueue) => void,
): Promise<void>;
export async function surveyEachQueue(
  client: QueueCalls & { readonly [queueDependencies]?: QueueDependencies },
  options: CollectionCallOptions | undefined,
  onQueue: (queue: never) => void,
): Promise<void> {
  const tell = onQueue as (queue: SurveyedQueue) => void;
  const take = (name: string, stats: QueueCounts): void => tell({ name, ...checkedStats(stats) });
  const deps = client[queueDependencies];
  const names = await (deps === undefined ? client.queues(options) : surveySmallQueues(deps, options ?? {}, take));
  await runBounded(names, limits.surveyedQueuesAtOnce, async (name) => {
    try {
      const queue = client.queue(name);
      take(name, await (queue instanceof StoredQueue ? queue.survey(options) : queue.counts(options)));
    } catch (error) {
      if (options?.signal?.aborted === true) throw error;
      tell({ name, error: (error as Error).message });
    }
  });
}

/** The stats come from records that any writer of the queue can have written, and a node puts them into the metrics of all queues. */
function checkedStats<Stats extends QueueCounts>(stats: Stats): Stats {
  for (const [name, stat] of Object.entries(stats)) {
    if (!Number.isFinite(stat)) throw new Error(`the records of the queue's collection give no number for ${name}`);
  }
  return stats;
}
