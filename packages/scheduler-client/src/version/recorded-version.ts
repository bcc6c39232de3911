// How a scheduler keeps the versions in its records of stores. A store's ready version rises while it runs, so every heartbeat repeats them.
import type { metapb } from '@flotilla/protocol';
import { SchedulerError } from '../scheduler-error.ts';
import {
  binaryVersionOf,
  clusterVersionOf,
  oldestVersion,
  presentStores,
  readyVersionOf,
  releaseOf,
  type VersionFields,
} from './cluster-version.ts';
import { olderClusterAdvice } from './lagging-stores.ts';

/** What a store says of its release when it registers, and in each heartbeat. */
type Told = VersionFields & Pick<metapb.Store, 'hasCollections'>;

/** The record of a store with the versions of its heartbeat; `undefined` unless those are later. */
export function withLaterVersions(store: metapb.Store, heard: VersionFields): metapb.Store | undefined {
  const isLater = readyVersionOf(heard) > readyVersionOf(store) || binaryVersionOf(heard) > binaryVersionOf(store);
  return isLater ? { ...store, binaryVersion: heard.binaryVersion, readyVersion: heard.readyVersion } : undefined;
}

/**
 * The record of a store as the scheduler lists it. A stopped cluster of any release may be started with this one, and none of its stores
 * is admitted again below the oldest version. So an older record counts as that version.
 */
export function withSupportedVersions(store: metapb.Store): metapb.Store {
  if (readyVersionOf(store) >= oldestVersion) return store;
  return { ...store, binaryVersion: Math.max(binaryVersionOf(store), oldestVersion), readyVersion: oldestVersion };
}

/** The refusal of a store that tells of a release before the oldest; `undefined` for any other. */
export function olderStoreRefusal(storeId: number, told: Told): SchedulerError | undefined {
  const version = binaryVersionOf(told);
  if (version >= oldestVersion || (version === 0 && !told.hasCollections)) return undefined;
  const text = `store ${storeId} runs release ${releaseOf(version)}, which does not work with this scheduler; ${olderClusterAdvice}`;
  return new SchedulerError('invalidArgument', text);
}

/**
 * Checks a store that registers against the records of a cluster. One that tells nothing of its release is admitted only beside another such.
 *
 * @throws {SchedulerError} with code `invalidArgument` for a store below the cluster version.
 */
export function checkStoreVersion(store: metapb.Store, records: readonly metapb.Store[]): void {
  const refusal = olderStoreRefusal(store.id, store);
  if (refusal !== undefined) throw refusal;
  const version = presentStores(records).length === 0 ? 0 : clusterVersionOf(records);
  if (readyVersionOf(store) >= version) return;
  const release = releaseOf(Math.max(version, oldestVersion));
  const text = `store ${store.id} is of an earlier version, which cannot read this cluster's data; upgrade it to release ${release} or later`;
  throw new SchedulerError('invalidArgument', text);
}
