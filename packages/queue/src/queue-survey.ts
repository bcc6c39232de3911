import type { CollectionCallOptions } from '@flotilla/collection';
import { runBounded } from '@flotilla/runtime';
import type { QueueCounts, QueueSurvey } from './queue-calls.ts';
import { limits } from './queue-limits.ts';
import type { QueueCalls as SuppliedQueues, WholeQueueCalls } from './released.ts';
import { StoredQueue } from './stored-queue.ts';

/** A queue with its counts, or with the reason why they could not be read. */
export type SurveyedQueue = Surveyed<QueueCounts>;

type Surveyed<Counts> = { readonly name: string } & (Counts | { readonly error: string });

/** The counts of all queues and the ages of their oldest waiting jobs, in the order of their names. A queue that cannot be read does not hide the others. */
export function surveyQueues(
  client: WholeQueueCalls,
  options?: CollectionCallOptions,
): Promise<Surveyed<QueueSurvey>[]>;
/** Queues that a program has made itself tell only their counts. */
export function surveyQueues(client: SuppliedQueues, options?: CollectionCallOptions): Promise<SurveyedQueue[]>;
export async function surveyQueues(client: SuppliedQueues, options?: CollectionCallOptions): Promise<SurveyedQueue[]> {
  const names = await client.queues(options);
  const surveyed = new Array<SurveyedQueue>(names.length);
  await runBounded(names, limits.surveyedQueuesAtOnce, async (name, at) => {
    try {
      const queue = client.queue(name);
      const counts = await (queue instanceof StoredQueue ? queue.survey(options) : queue.counts(options));
      surveyed[at] = { name, ...checkedFigures(counts) };
    } catch (error) {
      if (options?.signal?.aborted === true) throw error;
      surveyed[at] = { name, error: (error as Error).message };
    }
  });
  return surveyed;
}

/** The figures come from records that any writer of the queue can have written, and a node puts them into the metrics of all queues. */
function checkedFigures<Figures extends QueueCounts>(figures: Figures): Figures {
  for (const [name, figure] of Object.entries(figures)) {
    if (!Number.isFinite(figure)) throw new Error(`the records of the queue's collection give no number for ${name}`);
  }
  return figures;
}
