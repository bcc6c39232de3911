import { createRouting, type RoutingOptions } from '@flotilla/client/routing';
import type { Arbiter } from '@flotilla/mvcc';
import type { kvrpcpb } from '@flotilla/protocol';
import type { TimestampSource } from '@flotilla/txn-client';
import {
  CallTime,
  defaultTransactionConfig,
  LockResolver,
  RegionRequests,
  routingConfigOf,
} from '@flotilla/txn-client';
import type { TransactionFate } from '@flotilla/txn-format';

/** Finds out for a store what has become of a transaction, as a client would, but with the store's identity and the cluster's time. */
export class LockArbiter implements Arbiter {
  readonly #options: Omit<RoutingOptions, 'config'>;
  readonly #timestamps: TimestampSource;
  /** Made at the first question, which never comes in a cluster without users. */
  #routing: ReturnType<typeof createRouting> | undefined;
  #isClosed = false;

  constructor(options: Omit<RoutingOptions, 'config'>, timestamps: TimestampSource) {
    this.#options = options;
    this.#timestamps = timestamps;
  }

  /** As `LockResolver.fateOf`, or with `finishes` as `LockResolver.finish`. A lock without a ttl gets the default one. */
  async fateOf(lock: kvrpcpb.LockInfo, reader: bigint, finishes = false): Promise<TransactionFate> {
    if (this.#isClosed) throw new Error('the store is closed');
    this.#routing ??= createRouting({ ...this.#options, config: routingConfigOf(undefined) });
    // A new resolver each time: one that remembers would apply the answer about a false primary key to the true transaction.
    const resolver = new LockResolver(
      new RegionRequests(this.#routing.caller, this.#routing.directory),
      this.#timestamps,
    );
    const time = new CallTime({ config: defaultTransactionConfig, runtime: this.#options.runtime });
    if (finishes) return resolver.finish(lock.lockVersion, lock.primaryLock, time);
    return resolver.fateOf({ ...lock, lockTtl: lock.lockTtl || defaultTransactionConfig.lockTtlMs }, reader, time);
  }

  close(): void {
    this.#isClosed = true;
    this.#routing?.close();
  }
}
