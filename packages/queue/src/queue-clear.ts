// Removes the jobs whose ids have a prefix. A job with an id of the program's own has its key in `id/` in every state, so one snapshot of those
// keys names all such jobs, however workers move them meanwhile. Each piece is a transaction that finds its jobs where they are by then.
import { type CollectionCallOptions, callOptions, checkOptions, checkRange } from '@flotilla/collection';
import { checkedId } from './checked-job.ts';
import { clearJobs } from './job-removal.ts';
import type { JobPrefix } from './queue-calls.ts';
import { limits } from './queue-limits.ts';
import { isPosition, prefixOf } from './queue-records.ts';
import type { QueueStore } from './queue-store.ts';

const clearOptions = { ...callOptions, prefix: true };

/** See `Queue.clear`. */
export async function clearByPrefix(
  store: Pick<QueueStore<unknown>, 'call' | 'records'>,
  givenRange: JobPrefix | undefined,
  given: CollectionCallOptions | undefined,
): Promise<number> {
  const range = checkRange('clear', givenRange, clearOptions);
  const options = checkOptions('clear', given, callOptions);
  const prefix = prefixOf.id + checkedId(range?.prefix, 'prefix');
  const { signal = range?.signal, timeoutMs = range?.timeoutMs } = options ?? {};
  let removed = 0;
  for await (const ids of piecesOf(store.records.keys({ prefix, signal, timeoutMs })))
    removed += await store.call((edit) => clearJobs(edit, ids), { signal, timeoutMs }, ids.length);
  return removed;
}

async function* piecesOf(keys: AsyncIterable<string>): AsyncGenerator<string[]> {
  const ids: string[] = [];
  for await (const key of keys) {
    const id = key.slice(prefixOf.id.length);
    // An id that the queue has made up can have the prefix only by chance.
    if (!isPosition(id) && ids.push(id) === limits.maxClearedJobs) yield ids.splice(0);
  }
  if (ids.length > 0) yield ids;
}
