import { startThread } from '@flotilla/actor';
import type { FromSchedulerThread, SchedulerThreadData, ToSchedulerThread } from './message.ts';

/** One life of the scheduler thread. */
export interface SchedulerThread {
  readonly threadId?: number;
  post(message: ToSchedulerThread): void;
  /** Ends it by force; resolves when it is gone. */
  end(): Promise<void>;
}

/** Callbacks for a thread's events. They are never called from within `spawn`. */
export interface SchedulerThreadEvents {
  onMessage(message: FromSchedulerThread): void;
  /** The thread has thrown or ended; may be told more than once. */
  onEnd(cause: unknown): void;
}

/** Starts a thread. */
export type SpawnSchedulerThread = (data: SchedulerThreadData, events: SchedulerThreadEvents) => SchedulerThread;

/** The thread keeps little, and V8 would let its young generation grow to many times that. */
const resourceLimits = { maxYoungGenerationSizeMb: 3 };

/** Starts a worker thread that runs the compiled entry, or another one that serves the same messages. */
export function spawnSchedulerThread(
  data: SchedulerThreadData,
  events: SchedulerThreadEvents,
  entry: URL = new URL('../../dist/scheduler-thread/entry.bundle.js', import.meta.url),
): SchedulerThread {
  const { kill, post, threadId } = startThread<ToSchedulerThread, FromSchedulerThread>({
    entry,
    name: 'scheduler',
    workerData: data,
    resourceLimits,
    onMessage: (message) => events.onMessage(message),
    onEnd: (cause) => events.onEnd(cause),
  });
  return { threadId, post, end: kill };
}
