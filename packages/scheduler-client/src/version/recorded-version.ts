// How a scheduler keeps the versions in its records of stores. A scheduler of an earlier release may have dropped them from a record, and
// a store's ready version rises while it runs. So every heartbeat repeats them.
import type { metapb } from '@flotilla/protocol';
import { binaryVersionOf, readyVersionOf, type VersionFields } from './cluster-version.ts';

/** The record of a store with the versions of its heartbeat; `undefined` unless those are later. */
export function withLaterVersions(store: metapb.Store, heard: VersionFields): metapb.Store | undefined {
  const isLater = readyVersionOf(heard) > readyVersionOf(store) || binaryVersionOf(heard) > binaryVersionOf(store);
  if (!isLater) return undefined;
  const { binaryVersion, hasCollections = false, hasHistoryFamily, hasIndexes, readyVersion } = heard;
  return { ...store, binaryVersion, hasCollections, hasHistoryFamily, hasIndexes, readyVersion };
}

/**
 * The record of a store as the scheduler lists it. A record without a binary version is either that of an earlier store, or one from which
 * an earlier scheduler has dropped fields. It gets that version where a heartbeat shows the store to be as old as the record says.
 */
export function withConfirmedVersion(store: metapb.Store, heard: VersionFields | undefined): metapb.Store {
  if (store.binaryVersion !== undefined || heard === undefined) return store;
  const binaryVersion = binaryVersionOf(store);
  return binaryVersionOf(heard) === binaryVersion ? { ...store, binaryVersion } : store;
}
