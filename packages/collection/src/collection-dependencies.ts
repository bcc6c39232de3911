import type { ClientDependencies, ClientTransaction, PairReader, RetryQueue } from '@flotilla/txn-client';
import type { CollectionCallOptions as Options } from './call-options.ts';
import type { Home } from './entries/collection-home.ts';
import type { IndexKeeper } from './indexes/index-keeper.ts';
import type { ChangeFeeds } from './watch/change-feed.ts';

/** What the collections of one client share. */
export interface CollectionDependencies extends ClientDependencies {
  readonly home: Home;
  /** Lets the client's updates of one key take turns. */
  readonly turns: RetryQueue;
  readonly feeds: ChangeFeeds;
  readonly transact: <Result>(
    body: (tx: ClientTransaction<unknown>) => Promise<Result>,
    options: Options & { readonly attempts?: number },
  ) => Promise<Result>;
  /** As `transact`, but retries wait in a queue of their own, since the caller may hold its turn in `turns`. */
  readonly transactAside: CollectionDependencies['transact'];
  /** A reader of a new snapshot, whose versions are kept while it is used. */
  readonly snapshotReader: (options: Options) => Promise<PairReader>;
  readonly indexes: IndexKeeper;
  /** As `requireCollections`, for indexes. */
  readonly requireIndexes: ClientDependencies['requireCollections'];
}
