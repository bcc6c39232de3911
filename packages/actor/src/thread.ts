import { type ResourceLimits, Worker } from 'node:worker_threads';
import { joinAddonGate, terminateThread } from '@flotilla/runtime';

/** How a thread is started, and who hears it. The callbacks are never called from within `startThread`. */
export interface ThreadOptions<Heard> {
  /** The compiled module that the thread runs. */
  readonly entry: URL;
  readonly name: string;
  readonly workerData: unknown;
  readonly resourceLimits?: ResourceLimits | undefined;
  readonly onMessage: (message: Heard) => void;
  /** The thread has thrown or ended; may be told more than once, and first with the most telling cause. */
  readonly onEnd: (cause: unknown) => void;
}

/** One life of a worker thread. */
export interface Thread<Said> {
  readonly threadId: number;
  /** @throws {DOMException} when the message is not plain data. */
  post(message: Said): void;
  /** Sets whether the thread keeps the process alive, as it does at first. */
  holdProcess(isHeld: boolean): void;
  /** Terminates the thread, but never inside a native addon, where that would end the process. Resolves when the thread is gone. */
  kill(): Promise<void>;
}

/** Starts a worker thread. The product starts and terminates all its threads here. */
export function startThread<Said, Heard>(options: ThreadOptions<Heard>): Thread<Said> {
  const { entry, name, onEnd, onMessage, resourceLimits, workerData } = options;
  joinAddonGate();
  // Without the flags of this process: loaders and test conditions have no place in a compiled entry.
  const worker = new Worker(entry, { name, workerData, resourceLimits, execArgv: [] });
  worker.on('message', onMessage);
  worker.on('messageerror', onEnd);
  worker.on('error', onEnd);
  worker.on('exit', (exitCode) => onEnd(new Error(`the thread ended with ${exitCode}`)));
  return {
    get threadId() {
      return worker.threadId;
    },
    post: (message) => worker.postMessage(message),
    holdProcess: (isHeld) => (isHeld ? worker.ref() : worker.unref()),
    kill: async () => {
      await terminateThread(worker);
    },
  };
}
