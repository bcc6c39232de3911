import { ClusterRecords, Ledger, type RestoreSource, restoreBackup, resumedSource } from '@flotilla/archive';
import { createRawClient, type RawClient } from '@flotilla/client';
import type { ClusterReach } from '@flotilla/client/routing';
import type { Runtime } from '@flotilla/runtime';
import { type LocalNode, openLocalNode } from '@flotilla/server/local-node';
import { createLocalStore } from '@flotilla/server/local-store';
import { createTransactionClient, type TransactionClient } from '@flotilla/transaction';
import { openTransactionStore } from '@flotilla/transaction/store';

/** How a source is restored. */
export interface Filling {
  readonly isTrial?: boolean | undefined;
  /** The restore is stopped as by a kill, when it has written its first page. */
  readonly isKilled?: boolean | undefined;
}

/** The database of `open` in memory and in virtual time: a real store under a real scheduler. */
export class MemoryDatabase {
  readonly reach: ClusterReach;
  readonly client: TransactionClient<Uint8Array>;
  readonly rawClient: RawClient;
  readonly #node: LocalNode;
  readonly #closeTransactions: () => void;

  private constructor(node: LocalNode, runtime: Runtime) {
    const { kvEngine, schedulerClient, store } = node;
    const transactions = openTransactionStore({ store, kvEngine, schedulerClient, runtime, localStore: () => calls });
    const calls = createLocalStore(store, undefined, transactions, runtime);
    this.reach = { runtime, schedulerClient, localStore: { ...calls, isAlone: true } };
    this.client = createTransactionClient(this.reach);
    this.rawClient = createRawClient(this.reach);
    this.#node = node;
    this.#closeTransactions = () => transactions.close();
  }

  static async open(runtime: Runtime): Promise<MemoryDatabase> {
    return new MemoryDatabase(await openLocalNode({ runtime, machines: [] }), runtime);
  }

  /** The record of the archive, as a process that starts reads it. */
  async takeLedger(): Promise<Ledger> {
    const { clock, timers } = this.reach.runtime;
    const ledger = Ledger.take(this.#node.store, { isAlone: true, clock });
    return ledger instanceof Ledger ? ledger : timers.sleep(10).then(() => this.takeLedger());
  }

  /** Restores a source, or goes on with the restore that was begun. Resolves with the source that was taken. */
  async fill(given: RestoreSource, { isKilled = false, isTrial }: Filling = {}): Promise<RestoreSource> {
    const records = new ClusterRecords(this.reach);
    const kill = new AbortController();
    const { signal } = kill;
    const scheduler = {
      inherit: async (timestampMs: number, ids: readonly number[]) => this.#node.inherit?.(timestampMs, ids),
    };
    const onProgress = (): void => void (isKilled && kill.abort());
    try {
      const source = (await resumedSource(given, await records.restoreMark(signal))) ?? given;
      await restoreBackup(
        source,
        { records, scheduler, clock: this.reach.runtime.clock },
        { isTrial, onProgress, signal },
      ).catch((error: unknown) => {
        if (!signal.aborted) throw error;
      });
      return source;
    } finally {
      await records.close();
    }
  }

  async close(): Promise<void> {
    await Promise.all([this.client.close(), this.rawClient.close()]);
    this.#closeTransactions();
    await this.#node.close();
  }
}
