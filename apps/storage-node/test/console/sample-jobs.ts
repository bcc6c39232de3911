import type { Queue } from '@flotilla/transaction';

/** Lets a worker fail the queue's next job for good. */
export function failNextJob(queue: Queue): Promise<void> {
  return new Promise((resolve) => {
    const fail = () => Promise.reject(new Error('not sent'));
    const worker = queue.work(fail, { attempts: 1, onError: () => resolve(worker.close()) });
  });
}
