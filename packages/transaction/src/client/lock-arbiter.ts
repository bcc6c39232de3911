import { createRouting } from '@flotilla/client/routing';
import type { kvrpcpb } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import type { TimestampSource } from '../timestamp-source.ts';
import { defaultTransactionConfig, routingConfigOf } from './config.ts';
import { LockResolver, type TransactionFate } from './lock-resolver.ts';
import { RegionRequests } from './region-requests.ts';

/** Finds out for a store what has become of a transaction, as a client would, but with the store's identity and the cluster's time. */
export class LockArbiter {
  readonly #schedulerClient: SchedulerClient;
  readonly #timestamps: TimestampSource;
  readonly #runtime: Runtime;
  /** Made at the first question, which never comes in a cluster without users. */
  #routing: ReturnType<typeof createRouting> | undefined;
  #isClosed = false;

  constructor(schedulerClient: SchedulerClient, timestamps: TimestampSource, runtime: Runtime) {
    this.#schedulerClient = schedulerClient;
    this.#timestamps = timestamps;
    this.#runtime = runtime;
  }

  /** As `LockResolver.fateOf`. A lock without a ttl gets the default one. */
  async fateOf(lock: kvrpcpb.LockInfo, reader: bigint): Promise<TransactionFate> {
    if (this.#isClosed) throw new Error('the store is closed');
    const config = routingConfigOf(undefined);
    this.#routing ??= createRouting({ runtime: this.#runtime, schedulerClient: this.#schedulerClient, config });
    // A new resolver each time: one that remembers would apply the answer about a false primary key to the true transaction.
    const resolver = new LockResolver(
      new RegionRequests(this.#routing.caller, this.#routing.directory),
      this.#timestamps,
    );
    // No snapshot lies in the future, so no reader may push a commit there.
    const isPossible = reader <= (await this.#timestamps.next());
    return resolver.fateOf(
      { ...lock, lockTtl: lock.lockTtl || defaultTransactionConfig.lockTtlMs },
      isPossible ? reader : 0n,
      {},
    );
  }

  close(): void {
    this.#isClosed = true;
    this.#routing?.close();
  }
}
