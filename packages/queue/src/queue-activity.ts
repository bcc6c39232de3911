import { TransactionError } from '@flotilla/txn-client';
import type { QueueWorker } from './queue-calls.ts';
import { limits } from './queue-limits.ts';

/** What the queues of one client do by themselves, and has to end while the client still takes calls. */
export class QueueActivity {
  readonly #workers = new Set<QueueWorker>();
  readonly #underWay = new Set<Promise<void>>();
  #isClosed = false;

  /** @throws {TransactionError} with code `closed`. */
  start(make: () => QueueWorker & { readonly ended: Promise<void> }): QueueWorker {
    if (this.#isClosed) throw new TransactionError('closed', 'the client is closed');
    const worker = make();
    this.#workers.add(worker);
    this.follow(worker.ended.then(() => void this.#workers.delete(worker)));
    return worker;
  }

  /** `work` never rejects. */
  follow(work: Promise<void>): void {
    this.#underWay.add(work);
    void work.then(() => this.#underWay.delete(work));
  }

  /** `undefined` if nothing is under way. */
  close(): Promise<void> | undefined {
    this.#isClosed = true;
    if (this.#underWay.size === 0) return undefined;
    // A handler may never end, or may itself be waiting for the client to close.
    for (const worker of this.#workers) void worker.close({ timeoutMs: limits.closingGraceMs });
    return Promise.all(this.#underWay).then(() => {});
  }
}
