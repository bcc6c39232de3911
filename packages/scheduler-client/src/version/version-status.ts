import type { metapb } from '@flotilla/protocol';
import type { AskedStore } from '../tolerance/raft-groups.ts';
import { binaryVersionOf, clusterVersionOf, releaseOf } from './cluster-version.ts';
import { laggingStores } from './lagging-stores.ts';

/** A store that keeps the cluster version below that of the newest node. */
export interface VersionBlocker {
  readonly storeId: number;
  readonly address: string;
  readonly release: string;
  readonly reason: 'older' | 'unmarked';
}

/** The cluster version, and what holds it back. */
export interface VersionStatus {
  readonly version: number;
  readonly release: string;
  readonly heldBackBy: readonly VersionBlocker[];
}

/** The version of a cluster, by the scheduler's records of its stores. */
export function versionStatusOf(reports: readonly AskedStore[]): VersionStatus {
  const stores = reports.map(({ store }) => store);
  const version = clusterVersionOf(stores);
  const { older, unmarked } = laggingStores(stores, Math.max(version, ...stores.map(binaryVersionOf)));
  // As long as an older store is in the way, upgraded stores are right to wait.
  const heldBackBy = older.length > 0 ? blockersOf(older, 'older') : blockersOf(unmarked, 'unmarked');
  return { version, release: releaseOf(version), heldBackBy };
}

/** Each cause that holds the cluster version back, as words that follow "held back by". */
export function versionBlockersText({ heldBackBy }: VersionStatus): string[] {
  return heldBackBy.map((holder) => `store ${holder.storeId} at ${holder.address}, ${reasonOf(holder)}`);
}

function reasonOf({ reason, release }: VersionBlocker): string {
  if (reason === 'older') return `which runs release ${release}`;
  return 'which is upgraded, and has yet to mark its directory with the new format';
}

function blockersOf(stores: readonly metapb.Store[], reason: VersionBlocker['reason']): VersionBlocker[] {
  return stores.map((store) => ({
    storeId: store.id,
    address: store.address,
    release: releaseOf(binaryVersionOf(store)),
    reason,
  }));
}
