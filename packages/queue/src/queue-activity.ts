import { type CloseOptions, type CloseWaits, type Closing, defaultCloseMs, type GiveUpReason } from '@flotilla/runtime';
import { TransactionError } from '@flotilla/txn-client';
import type { QueueWorker } from './queue-calls.ts';
import { limits } from './queue-limits.ts';

/** A worker as its client sees it. */
export interface ClientWorker extends QueueWorker {
  /** Resolves when the worker has stopped. */
  readonly ended: Promise<void>;
  /** Makes a closed worker stop at its next failure, because the client is about to refuse all calls. Resolves when it has warned. */
  cutOff?(reason: GiveUpReason): Promise<void>;
}

/** The close of the client to which the queues belong. */
export interface ClientClose {
  readonly closing: Closing;
  readonly waits: CloseWaits;
}

/** The shares of the handlers, and then of the records of their ends, in the close of a client. */
const handling = { reserveMs: defaultCloseMs - limits.closingGraceMs };
const recording = { reserveMs: 1_400, leastMs: 600 };

/** What the queues of one client do by themselves, and has to end while the client still takes calls. */
export class QueueActivity {
  readonly #workers = new Set<ClientWorker>();
  readonly #underWay = new Set<Promise<void>>();
  #isClosed = false;
  #closed: Promise<void> | undefined;

  /** @throws {TransactionError} with code `closed`. */
  start(make: () => ClientWorker): QueueWorker {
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

  /**
   * Closes the workers, and leaves time for the other steps of the client's close. Without one it waits for the workers' end. Returns
   * `undefined` if nothing is under way.
   */
  close(client?: ClientClose): Promise<void> | undefined {
    this.#isClosed = true;
    if (this.#underWay.size === 0) return this.#closed;
    this.#closed ??= client ? this.#close(client) : this.#closeWorkers({ timeoutMs: limits.closingGraceMs });
    return this.#closed;
  }

  /** Follows `close`. Gives the workers that have not ended what is left of the time. */
  async cutOff(closing: Closing, waits: CloseWaits): Promise<void> {
    const reason = await waits.wait(Promise.all(this.#underWay), closing);
    if (reason !== undefined) await Promise.all([...this.#workers].map((worker) => worker.cutOff?.(reason)));
  }

  async #close({ closing, waits }: ClientClose): Promise<void> {
    // A handler may never end, or may itself be waiting for the client to close.
    const handlers = closing.step(handling);
    const ended = this.#closeWorkers(handlers);
    waits.follow(ended);
    if ((await waits.wait(ended, handlers)) !== undefined) await waits.wait(ended, closing.step(recording));
  }

  async #closeWorkers(options: CloseOptions): Promise<void> {
    for (const worker of this.#workers) void worker.close(options);
    await Promise.all(this.#underWay);
  }
}
