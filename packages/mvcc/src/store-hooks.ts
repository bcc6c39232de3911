import type { kvrpcpb } from '@flotilla/protocol';
import type { IndexCheck } from './request-scope.ts';

/**
 * What the steps of a store ask of the components that are built on them, and tell them. These are all the calls that go against the
 * direction of the imports. `TransactionStore` supplies them.
 */
export interface StoreHooks extends IndexCheck {
  /** Hears of each entry that is about to get an expiry, by its `keyText`. */
  onExpiry(regionId: number, name: string, atMs: number): void;
  /** Hears of the keys whose deletion a step has committed. */
  onDeleted(context: kvrpcpb.Context, names: readonly string[]): void;
  /** Hears of each region of collections that the store has begun to lead, or whose range has changed. */
  onLeading(context: kvrpcpb.Context): void;
  /** Hears of each such region that the store no longer leads. */
  onLeadingEnded(regionId: number): void;
  /** Commits the expiry of entries, which a reservation has put off. */
  expire(context: kvrpcpb.Context, keys: readonly Uint8Array[]): Promise<unknown>;
}
