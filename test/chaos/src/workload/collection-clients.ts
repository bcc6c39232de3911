import type { Runtime } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import { CollectionWorkload } from '@flotilla/sim/collections';
import { type Collection, createTransactionClient, type TransactionClient } from '@flotilla/transaction';
import type { Recording } from './recorded-client.ts';

/** The mean pause between two actions of one client. Each change has both watchers ask every region of the collection. */
const pauseMs = 200;
/** One client soon gives up on a store, repeats its write elsewhere and commits in two phases. The other has the defaults. */
const tempers = [
  {
    config: { timeoutMs: 3_000, requestTimeoutMs: 2_000, onePhaseCommit: false, maxAsyncCommitKeys: 0 },
    routing: { attemptTimeoutMs: 300 },
  },
  {},
] as const;

/** Two clients of one collection and two watchers, with the workload of the simulation's profile `collections`. */
export class CollectionClients {
  readonly #workload: CollectionWorkload;
  readonly #clients: readonly TransactionClient<Uint8Array>[];
  readonly #items: readonly Collection<string>[];
  readonly #ending = new AbortController();
  readonly #acting: Promise<unknown>;
  readonly #watching: Promise<unknown>;

  /** The clients begin at once, and act until `stopping` aborts. */
  constructor(schedulerClient: SchedulerClient, runtime: Runtime, recording: Recording, stopping: AbortSignal) {
    const workload = new CollectionWorkload({ ...recording, runtime, hasTrueClocks: true });
    this.#workload = workload;
    this.#clients = tempers.map((temper) => createTransactionClient({ schedulerClient, runtime, ...temper }));
    this.#items = this.#clients.map((client) => client.collection('items', { values: 'text' }));
    const act = async (items: Collection<string>, at: number): Promise<void> => {
      const random = runtime.random.fork(`collection client ${at}`);
      while (!stopping.aborted) {
        await workload.act(items, random);
        await runtime.timers.sleep(2 * pauseMs * random.fraction(), stopping).catch(() => {});
      }
    };
    const watch = (number: number): Promise<void> =>
      workload
        .watch(this.#items, runtime.random.fork(`watcher ${number}`), this.#ending.signal)
        .catch((error: Error) => recording.onOddity(`a watch ended with ${error.stack}`));
    this.#acting = Promise.all(this.#items.map(act));
    this.#watching = Promise.all([1, 2].map(watch));
  }

  /** Waits for the last actions. With `limitMs` the watchers then have to catch up; resolves with why they have not. */
  async finish(limitMs: number | undefined): Promise<string | undefined> {
    await this.#acting;
    const complaint = limitMs === undefined ? undefined : await this.#workload.finish(this.#items.at(-1)!, limitMs);
    this.#ending.abort();
    await this.#watching;
    for (const client of this.#clients) await client.close();
    return complaint;
  }
}
