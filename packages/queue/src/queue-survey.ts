import type { CollectionCallOptions } from '@flotilla/collection';
import { runBounded } from '@flotilla/runtime';
import type { QueueCalls, QueueCounts } from './queue-calls.ts';

/** A queue with its counts, or with the reason why they could not be read. */
export type SurveyedQueue = { readonly name: string } & (QueueCounts | { readonly error: string });

const queuesAtOnce = 16;

/** The counts of all queues, in the order of their names. A queue that cannot be read does not hide the others. */
export async function surveyQueues(client: QueueCalls, options?: CollectionCallOptions): Promise<SurveyedQueue[]> {
  const names = await client.queues(options);
  const surveyed = new Array<SurveyedQueue>(names.length);
  await runBounded(names, queuesAtOnce, async (name, at) => {
    try {
      surveyed[at] = { name, ...(await client.queue(name).counts(options)) };
    } catch (error) {
      if (options?.signal?.aborted === true) throw error;
      surveyed[at] = { name, error: (error as Error).message };
    }
  });
  return surveyed;
}
