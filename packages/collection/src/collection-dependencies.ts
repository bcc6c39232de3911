import type { RetryQueue } from '@flotilla/txn-client';
import type { Home } from './entries/collection-home.ts';
import type { UpdateLines } from './entries/update-lines.ts';
import type { IndexDependencies } from './indexes/index-dependencies.ts';
import type { ChangeFeeds } from './watch/change-feed.ts';

/** What the collections of one client share. */
export interface CollectionDependencies extends IndexDependencies {
  readonly home: Home;
  /** Runs the client's updates of one key one after another. */
  readonly retryQueue: RetryQueue;
  readonly updateLines: UpdateLines;
  readonly feeds: ChangeFeeds;
}
