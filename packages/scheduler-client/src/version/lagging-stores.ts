import type { metapb } from '@flotilla/protocol';
import { type ClusterFeature, firstVersionOf, presentStores, readyVersionOf, releaseOf } from './cluster-version.ts';

/** The stores that keep a cluster below a version, by reason. */
export interface LaggingStores {
  /** These run an earlier release. */
  readonly older: readonly metapb.Store[];
  /** The release of these is not known. */
  readonly unknown: readonly metapb.Store[];
  /** These are upgraded. They mark their directories once they see that all other stores are upgraded too. */
  readonly unmarked: readonly metapb.Store[];
}

/** Sorts the stores that are not ready for a version. Only a store with a `binaryVersion` counts as one whose release is known. */
export function laggingStores(stores: readonly metapb.Store[], version: number): LaggingStores {
  const lagging = presentStores(stores).filter((store) => readyVersionOf(store) < version);
  return {
    older: lagging.filter(({ binaryVersion }) => binaryVersion !== undefined && binaryVersion < version),
    unknown: lagging.filter(({ binaryVersion }) => binaryVersion === undefined),
    unmarked: lagging.filter(({ binaryVersion }) => binaryVersion !== undefined && binaryVersion >= version),
  };
}

/** Says why a cluster does not allow a feature, from the scheduler's list of stores. It calls no node older that may be upgraded. */
export function featureRefusal(feature: ClusterFeature, stores: readonly metapb.Store[]): string {
  const version = firstVersionOf(feature);
  const need = `${feature} need release ${releaseOf(version)} or later on all nodes and the scheduler`;
  if (stores.every(({ binaryVersion }) => binaryVersion === undefined)) {
    return (
      `${need}, and the cluster still has older nodes or an older scheduler, unless its upgrade has only just ended. ` +
      "The scheduler's leader does not tell which nodes are upgraded; flotilla status asks the nodes themselves"
    );
  }
  const { older, unknown, unmarked } = laggingStores(stores, version);
  const unheard = `The release of ${namesOf(unknown)} is unknown, because the scheduler's leader has had no heartbeat from there`;
  if (older.length > 0) {
    const refusal = `${need}, and the cluster still has older nodes: ${namesOf(older)}`;
    return unknown.length === 0 ? refusal : `${refusal}. ${unheard}`;
  }
  if (unknown.length > 0) return `${need}. ${unheard}`;
  return (
    `${need}. All nodes are upgraded, and the cluster waits for ${namesOf(unmarked)} to take up the new format. ` +
    'A node that runs does so within seconds; try again then'
  );
}

function namesOf(stores: readonly metapb.Store[]): string {
  return stores.map(({ address, id }) => `store ${id} at ${address}`).join(', ');
}
