// A survey of one queue takes a transaction and five scans, which is too much for thousands. Most of so many queues are small. So their keys are
// listed a page at a time, and a queue that lies within a page is surveyed from that list, with a few gets that share their requests.
import { type CollectionCallOptions, type DatabaseTransaction, type KeyPage, readKeyPage } from '@flotilla/collection';
import { queueCollectionPrefix } from '@flotilla/txn-format';
import type { QueueSurvey } from './queue-calls.ts';
import { surveyJobs } from './queue-counts.ts';
import { QueueEdit } from './queue-edit.ts';
import { limits } from './queue-limits.ts';
import { type QueueDependencies, QueueStore } from './queue-store.ts';

/**
 * Finds all queues, and gives the stats of small ones to `take`. Resolves with the names of the others, and of those for which anything has
 * failed.
 */
export async function surveySmallQueues(
  deps: QueueDependencies,
  options: CollectionCallOptions,
  take: (name: string, stats: QueueSurvey) => void,
): Promise<string[]> {
  const left = new Set<string>();
  let found = 0;
  let next: Uint8Array | undefined;
  do {
    // A page would lead through the deleted records of a busy queue, which does not pay for a few queues.
    const limit = found < limits.singlySurveyedQueues ? 1 : limits.surveyedPageKeys;
    const read: { page?: KeyPage } = {};
    const survey = async (tx: DatabaseTransaction<unknown>): Promise<void> => {
      read.page = await readKeyPage(await tx.entries().reader(), queueCollectionPrefix, next, limit);
      const surveys = [...read.page.collections].map(async ([collection, keys]) => {
        const name = collection.slice(queueCollectionPrefix.length);
        if (name === '') return;
        left.add(name);
        if (keys === undefined) return;
        take(name, await surveyJobs(new QueueEdit(new QueueStore(name, undefined, deps), tx, undefined, keys)));
        left.delete(name);
      });
      await Promise.allSettled(surveys);
    };
    await deps.transact(survey, { ...options, attempts: 1 }).catch((error: unknown) => {
      if (read.page === undefined || options.signal?.aborted === true) throw error;
    });
    found += read.page?.collections.size ?? 0;
    next = read.page?.next;
  } while (next !== undefined);
  return [...left];
}
