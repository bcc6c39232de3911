import type { metapb } from '@flotilla/protocol';
import { CodedError } from '@flotilla/runtime';
import type { SchedulerClient } from '../scheduler-client.ts';
import { SchedulerError } from '../scheduler-error.ts';
import {
  binaryVersionOf,
  type ClusterFeature,
  currentVersion,
  firstVersionOf,
  oldestVersion,
  presentStores,
  readyVersionOf,
  releaseOf,
} from './cluster-version.ts';

/** The cluster version does not allow a feature, or this release at all. The message says what holds the cluster back. */
export class UnsupportedFeatureError extends CodedError<'unsupported'> {
  override readonly name = 'UnsupportedFeatureError';

  constructor(message: string) {
    super('unsupported', message);
  }
}

/** The stores that keep a cluster below a version, by reason. */
export interface LaggingStores {
  /** These run an earlier release. */
  readonly older: readonly metapb.Store[];
  /** These are upgraded. They mark their directories once they see that all other stores are upgraded too. */
  readonly unmarked: readonly metapb.Store[];
}

/** What an operator does with a cluster that is too old for this release. */
export const olderClusterAdvice: string = `upgrade the cluster to release ${releaseOf(oldestVersion)} first, or stop all its nodes and start them with release ${releaseOf(currentVersion)}`;

/** What a client or a node of a release before the oldest is told. */
export const olderClientRefusal: string = `this program runs a release of Flotilla before ${releaseOf(oldestVersion)}, which does not work with release ${releaseOf(currentVersion)}; upgrade it`;

/** Sorts the stores that are not ready for a version. */
export function laggingStores(stores: readonly metapb.Store[], version: number): LaggingStores {
  const lagging = presentStores(stores).filter((store) => readyVersionOf(store) < version);
  return {
    older: lagging.filter((store) => binaryVersionOf(store) < version),
    unmarked: lagging.filter((store) => binaryVersionOf(store) >= version),
  };
}

/** Each feature as the calls that a user has made, in the plural. */
const featureTexts: Record<ClusterFeature, string> = {
  comparisons: 'conditions and totals by the present rules of comparison',
  indexRows: 'indexes with the present format of rows',
  machines: 'machines',
};

/** Says why a cluster does not allow a feature, from the scheduler's list of stores. */
export function featureRefusal(feature: ClusterFeature, stores: readonly metapb.Store[]): string {
  const version = firstVersionOf(feature);
  return `${featureTexts[feature]} need ${versionRefusal(version, stores)}`;
}

/** Says why a cluster lacks a version, in words that follow "needs". */
export function versionRefusal(version: number, stores: readonly metapb.Store[]): string {
  const need = `release ${releaseOf(version)} or later on all nodes`;
  const { older, unmarked } = laggingStores(stores, version);
  if (older.length > 0) return `${need}, and the cluster still has older nodes: ${namesOf(older)}`;
  return (
    `${need}. All nodes are upgraded, and the cluster waits for ${namesOf(unmarked)} to take up the new format. ` +
    'A node that runs does so within seconds, and so does a shared directory once all its programs are upgraded; try again then'
  );
}

/**
 * Makes sure that a cluster has no node of a release before the oldest, which would misread the requests of this one. A node passes over
 * the record of its own store. A scheduler that cannot tell is no refusal.
 *
 * @throws {UnsupportedFeatureError}, or a `SchedulerError` with code `cancelled`.
 */
export async function refuseOlderCluster(
  scheduler: Pick<SchedulerClient, 'getAllStores'>,
  signal?: AbortSignal,
  ownStoreId?: number,
): Promise<void> {
  const stores = await scheduler.getAllStores(signal).catch((error: unknown) => {
    if (error instanceof SchedulerError && error.code !== 'cancelled') return [];
    throw error;
  });
  const older = laggingStores(stores, oldestVersion).older.filter(({ id }) => id !== ownStoreId);
  if (older.length === 0) return;
  const releases = new Set(older.map((store) => releaseOf(binaryVersionOf(store))));
  throw new UnsupportedFeatureError(
    `release ${releaseOf(currentVersion)} does not work with nodes of release ${[...releases].join(' and ')} (${namesOf(older)}); ${olderClusterAdvice}`,
  );
}

function namesOf(stores: readonly metapb.Store[]): string {
  return stores.map(({ address, id }) => `store ${id} at ${address}`).join(', ');
}
