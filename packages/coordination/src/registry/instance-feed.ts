import type { ServiceList, ServiceQuery } from './service-info.ts';

/** A followed service: the source of watches and channels, for either kind of registry. */
export interface InstanceFeed {
  /** Whether there is a list to answer from. */
  readonly hasList: boolean;
  /** Why the feed is at an end; unset while it goes on. */
  readonly fatal: unknown;
  /** The error of the last attempt. */
  readonly lastFailure: unknown;
  /** The number of permanent refusals by the registry. */
  readonly refusals: number;
  /** Tries again at once if it is pausing after a failure. */
  hurry(): void;
  list(query: ServiceQuery): ServiceList;
  /** Calls `listener` after every change until the returned function is called; also when the feed ends. */
  subscribe(listener: () => void): () => void;
}

/** Feeds by the names of their services, each shared by all who use it. */
export interface InstanceFeeds {
  /** @throws {ClosedError} with code `closed`. */
  use(name: string): { readonly feed: InstanceFeed; release(): void };
}
