// One ordered number says what a cluster may use while its nodes are of two releases. Release 0.N brings version N.
//
// A store tells the scheduler two numbers. Its binary version is the latest that its program knows. Its ready version is the latest whose
// format its directory is marked with. The cluster version is the lowest ready version of the stores. An upgrade has two phases:
//
// 1. A store that sees a later binary version on all stores marks its directory, durably, and then reports the later ready version.
// 2. When all stores have done so, the cluster version has risen, and stores and clients begin to use its features.
//
// Invariants:
// - No directory is marked while a store of the earlier release is left, so an upgraded node can go back until then.
// - The cluster version never falls: the earlier release refuses a marked directory, and the scheduler admits no store below the version.
//
// To gate a feature, add it to `firstVersions`, and ask a `ClusterVersionTracker`. Each release adds a row to `versions` with a format of
// its own, and deletes the oldest row together with the gates that only that row needed.
import { metapb } from '@flotilla/protocol';
import { assert } from '@flotilla/runtime';

/** The versions that may meet in one cluster, in rising order, each with the format of its data directories. */
const versions = [
  { version: 9, directoryFormat: 6 },
  { version: 10, directoryFormat: 7 },
] as const;

/** The first cluster version that allows each feature. */
const firstVersions = {
  /** A leader evaluates conditions and totals by the present rules of comparison. An earlier store would give other results. */
  comparisons: 10,
  /** The rows of an index have the present format. An earlier store would write and check other rows. */
  indexRows: 10,
  /** The logs of regions hold calls of programs' machines. An earlier store would stop at the first. */
  machines: 10,
} as const;

/** Something that a cluster may use only from some version on. */
export type ClusterFeature = keyof typeof firstVersions;

/** The earliest version whose nodes and clients work with this release. */
export const oldestVersion: number = versions[0].version;

/** The binary version of this release. */
export const currentVersion: number = Math.max(...versions.map(({ version }) => version));

/** The fields of `metapb.Store` and `schedulerpb.StoreStats` that tell a store's versions. */
export type VersionFields = Pick<metapb.Store, 'binaryVersion' | 'readyVersion'>;

/** The first cluster version that allows a feature. */
export function firstVersionOf(feature: ClusterFeature): number {
  return firstVersions[feature];
}

/** The release that brought a version, for people. */
export function releaseOf(version: number): string {
  if (version > currentVersion) return `later than ${releaseOf(currentVersion)}`;
  return version === 0 ? '0.4 or earlier' : `0.${version}`;
}

/** The format that all directories need before the cluster may have a version. */
export function directoryFormatOf(version: number): number {
  return (versions.findLast((row) => row.version <= version) ?? versions[0]).directoryFormat;
}

/** What a store of this release says of itself. A store without a directory is ready for every version. */
export function versionFieldsOf(directoryFormat: number = Number.POSITIVE_INFINITY): VersionFields {
  const readyVersion = versions.findLast((row) => row.directoryFormat <= directoryFormat)?.version;
  assert(readyVersion !== undefined, 'a directory is migrated to the format of some version before its store opens');
  return { binaryVersion: currentVersion, readyVersion };
}

/** The latest version that a store is ready for; 0 for a store that tells none. */
export function readyVersionOf({ readyVersion = 0 }: VersionFields): number {
  return readyVersion;
}

/** The latest version that a store's program has; 0 for a store that tells none. */
export function binaryVersionOf(fields: VersionFields): number {
  return fields.binaryVersion ?? readyVersionOf(fields);
}

/** The stores that count for the cluster version. A store that is down counts until it is removed. */
export function presentStores(stores: readonly metapb.Store[]): metapb.Store[] {
  return stores.filter(({ state }) => state !== metapb.StoreState.Tombstone);
}

/** The version of a cluster with these stores. */
export function clusterVersionOf(stores: readonly metapb.Store[]): number {
  return lowestOf(presentStores(stores).map(readyVersionOf));
}

/** The version that a cluster will have once its stores have marked their directories. */
export function reachableVersionOf(stores: readonly metapb.Store[]): number {
  return lowestOf(presentStores(stores).map(binaryVersionOf));
}

function lowestOf(numbers: readonly number[]): number {
  return numbers.length === 0 ? oldestVersion : Math.min(...numbers);
}
