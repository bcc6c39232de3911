// The old forms that programs still import from this package. See `test/compat/README.md`.
import type { CollectionCallOptions, CollectionCalls, CollectionFactory, Snapshot } from '@flotilla/collection';
import type { BeginOptions, ReadView, Transaction, TransactionBody } from '@flotilla/txn-client';
import type { TransactionClient as IndexingClient } from './transaction-client.ts';
import type { SnapshotOptions, TransactionOptions } from './transaction-runner.ts';

export type { JoinCalls as WholeCollectionCalls } from './transaction-runner.ts';
export type { IndexingClient };

/** Transactions over any keys of a cluster, without collections. `IndexingClient` describes the calls. */
export interface TransactionClient<Data> extends Pick<IndexingClient<Data>, 'collect' | 'close'> {
  transaction<Result>(
    body: (tx: TransactionBody<Data>) => Promise<Result>,
    options?: TransactionOptions,
  ): Promise<Result>;
  begin(options?: BeginOptions): Promise<Transaction<Data>>;
  snapshot(options?: SnapshotOptions): Promise<ReadView<Data>>;
}

/** A `TransactionClient` with collections. */
export interface WholeTransactionClient<Data> extends TransactionClient<Data> {
  transaction<Result>(
    body: (tx: TransactionBody<Data> & CollectionCalls) => Promise<Result>,
    options?: TransactionOptions,
  ): Promise<Result>;
  begin(options?: BeginOptions): Promise<Transaction<Data> & CollectionCalls>;
  snapshot(options?: SnapshotOptions): Promise<Snapshot<Data>>;
  /** A named set of keys. This makes no call. @throws {TransactionError} with code `invalidArgument`. */
  readonly collection: CollectionFactory;
  /** The names of the collections that hold keys, in ascending order. */
  collections(options?: CollectionCallOptions): Promise<string[]>;
}
