// Waiting for jobs to end. A watch of the queue's records would bring every job of a busy queue to the caller, so a wait looks now and then.
import { type CollectionCallOptions, callOptions, checkOptions, invalid, shown } from '@flotilla/collection';
import { TransactionError } from '@flotilla/txn-client';
import type { DrainOptions, JobInfo, Queue } from './queue-calls.ts';
import { countJobs } from './queue-counts.ts';
import type { QueueStore } from './queue-store.ts';

type Store = Pick<QueueStore<unknown>, 'call' | 'clock' | 'name' | 'runtime'>;

/** The pause between two looks is a tenth of the time waited so far, within these bounds. */
const pauseMs = { least: 10, most: 1_000 };

/** See `Queue.drained`. */
export async function awaitDrained(store: Store, given: DrainOptions = {}): Promise<void> {
  const options = checkOptions('drained', given, { ...callOptions, ignoreDelayed: true });
  const { ignoreDelayed = false, signal } = options;
  if (typeof ignoreDelayed !== 'boolean')
    throw invalid(`ignoreDelayed: must be true or false, got ${shown(ignoreDelayed)}`);
  await lookUntil(store, options, async () => {
    const { active, delayed, waiting } = await store.call(countJobs, { signal });
    if (waiting + active + (ignoreDelayed ? 0 : delayed) === 0) return undefined;
    return `queue ${shown(store.name)} still has ${waiting} waiting, ${delayed} delayed and ${active} active jobs`;
  });
}

/** See `Queue.ended`. */
export async function awaitEnd<Value>(
  jobs: Pick<Queue<Value>, 'get'>,
  store: Store,
  id: string,
  given: CollectionCallOptions = {},
): Promise<JobInfo<Value> | undefined> {
  const options = checkOptions('ended', given, callOptions);
  let job: JobInfo<Value> | undefined;
  await lookUntil(store, options, async () => {
    job = await jobs.get(id, { signal: options.signal });
    if (job === undefined || job.state === 'done' || job.state === 'failed') return undefined;
    return `job ${shown(id)} of queue ${shown(store.name)} is still ${job.state}`;
  });
  return job;
}

/** `look` says what is still awaited, or `undefined`. */
async function lookUntil(
  { clock, runtime }: Store,
  { signal, timeoutMs = Number.POSITIVE_INFINITY }: CollectionCallOptions,
  look: () => Promise<string | undefined>,
): Promise<void> {
  const beganMs = clock.localMs();
  for (let awaited = await look(); awaited !== undefined; awaited = await look()) {
    const waitedMs = clock.localMs() - beganMs;
    if (waitedMs >= timeoutMs) throw new TransactionError('unavailable', `after ${timeoutMs} ms ${awaited}`);
    const sleepMs = Math.min(Math.max(pauseMs.least, waitedMs / 10), pauseMs.most, timeoutMs - waitedMs);
    // The next look tells of an abort.
    await runtime.timers.sleep(Math.ceil(sleepMs), signal).catch(() => {});
  }
}
