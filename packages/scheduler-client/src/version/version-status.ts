import type { metapb } from '@flotilla/protocol';
import type { AskedStore } from '../tolerance/raft-groups.ts';
import { binaryVersionOf, clusterVersionOf, releaseOf } from './cluster-version.ts';
import { laggingStores } from './lagging-stores.ts';

/** A store that keeps the cluster version below that of the newest node. */
export interface VersionBlocker {
  readonly storeId: number;
  readonly address: string;
  /** `null` for a store that does not answer, and whose release the scheduler does not know. */
  readonly release: string | null;
  readonly reason: 'older' | 'unknown' | 'unmarked';
}

/** The cluster version, and what holds it back. */
export interface VersionStatus {
  readonly version: number;
  readonly release: string;
  readonly heldBackBy: readonly VersionBlocker[];
  /** Whether a node tells its version and the scheduler's record lacks it, as under a leader of a release before 0.5. */
  readonly isHeldBackByScheduler: boolean;
}

/** The version is the scheduler's. The releases are those that the nodes tell themselves, since an earlier scheduler drops them. */
export function versionStatusOf(reports: readonly AskedStore[]): VersionStatus {
  const stores = reports.map(withOwnRelease);
  const version = clusterVersionOf(stores);
  const { older, unknown, unmarked } = laggingStores(stores, Math.max(version, ...stores.map(binaryVersionOf)));
  const isHeldBackByScheduler = reports.some(
    (report) => report.status?.store?.binaryVersion !== undefined && report.store.binaryVersion === undefined,
  );
  const heldBackBy = [...blockersOf(older, 'older'), ...blockersOf(unknown, 'unknown')];
  // As long as anything else is in the way, upgraded stores are right to wait.
  if (heldBackBy.length === 0 && !isHeldBackByScheduler) heldBackBy.push(...blockersOf(unmarked, 'unmarked'));
  return { version, release: releaseOf(version), heldBackBy, isHeldBackByScheduler };
}

/** Each cause that holds the cluster version back, as words that follow "held back by". */
export function versionBlockersText({ heldBackBy, isHeldBackByScheduler }: VersionStatus): string[] {
  const causes = heldBackBy.map((blocker) => `store ${blocker.storeId} at ${blocker.address}, ${reasonOf(blocker)}`);
  if (isHeldBackByScheduler)
    causes.push("the scheduler's leader, which runs an earlier release or has only just begun");
  return causes;
}

function reasonOf({ reason, release }: VersionBlocker): string {
  if (reason === 'older') return `which runs release ${release}`;
  if (reason === 'unknown') return 'which does not answer, and whose release is unknown';
  return 'which is upgraded, and has yet to mark its directory with the new format';
}

function withOwnRelease(report: AskedStore): metapb.Store {
  const own = report.status?.store;
  return own === undefined ? report.store : { ...report.store, binaryVersion: binaryVersionOf(own) };
}

function blockersOf(stores: readonly metapb.Store[], reason: VersionBlocker['reason']): VersionBlocker[] {
  return stores.map(({ address, binaryVersion, id }) => ({
    storeId: id,
    address,
    release: binaryVersion === undefined ? null : releaseOf(binaryVersion),
    reason,
  }));
}
