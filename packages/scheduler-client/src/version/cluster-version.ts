// One ordered number says what a cluster may use while its nodes are of different releases. Release 0.N brings version N.
//
// A store tells the scheduler two numbers. Its binary version is the latest that its program knows. Its ready version is the latest whose
// format its directory is marked with. The cluster version is the lowest ready version of the stores. An upgrade has two phases:
//
// 1. A store that sees a later binary version on all stores marks its directory, durably, and then reports the later ready version.
// 2. When all stores have done so, the cluster version has risen, and stores and clients begin to use its features.
//
// Invariants:
// - A directory is marked before any store writes the new format, so a release that would misread the directory refuses it.
// - No directory of an earlier format is marked while a store of an earlier release is left, so an upgraded node can go back until then.
// - The scheduler admits no store that lacks a feature of the cluster version. But a sole node takes its scheduler along when it goes back,
//   and so does a shared directory. Only the format of the directories stops that, so only `lastingVersionOf` a version holds for good.
// - A request may reach another program than the one whose version the client knew. So a store of the lasting version has to refuse
//   every request with a later feature, or to do no harm with it.
// - A scheduler of an earlier release drops the fields that it does not know. That makes the cluster version look lower, and never higher.
//
// To gate a feature, add it to `firstVersions`, and ask a `ClusterVersionTracker`. To add a format, add a row to `versions` too.
import { metapb } from '@flotilla/protocol';
import { assert } from '@flotilla/runtime';

/** The versions in rising order, each with its release and with the format of the data directories that it writes. */
const versions = [
  { version: 2, release: '0.2 or earlier', directoryFormat: 3 },
  { version: 3, release: '0.3', directoryFormat: 4 },
  { version: 4, release: '0.4', directoryFormat: 5 },
  { version: 5, release: '0.5', directoryFormat: 5 },
  { version: 6, release: '0.6', directoryFormat: 5 },
  { version: 7, release: '0.7', directoryFormat: 5 },
  { version: 8, release: '0.8', directoryFormat: 5 },
  { version: 9, release: '0.9', directoryFormat: 5 },
] as const;

/** The first cluster version that allows each feature. */
const firstVersions = {
  /** An earlier store would show the keys of collections to other scans, and ignore their expiry. */
  collections: 3,
  /** An earlier store would let writers pass the indexes of a collection by. */
  indexes: 4,
  /** A key has its newest version in its head, and the others in the column family `history`. An earlier store would misread both. */
  historyFamily: 4,
  /** One request commits up to 1,024 keys. An earlier store would refuse it. */
  wideCommits: 4,
  /** One request commits up to 4,096 keys. An earlier store may refuse so many records. */
  widerCommits: 5,
  /** Clients of the releases 0.4 and 0.5 ask for reservations of keys. An earlier store lacks the call. */
  reservations: 4,
  /** A transaction that has lost a run claims its keys at the leaders. An earlier store lacks the call. */
  claims: 6,
  /** An archive reads the commits of all keys from the leaders. An earlier store lacks the calls. */
  archive: 5,
  /** A client may ask leaders to fetch timestamps. A store of 0.4 refuses that without harm, and an earlier one would misread it. */
  leaderTimestamps: 5,
  /** An earlier store would let clients of release 0.4 write beside such an index, and would build it without rows. */
  'indexes with each, ignoreCase, nulls, descending or where': 5,
  /** A leader writes the rows of a single write. An earlier store would refuse the write without harm. */
  leaderRows: 5,
  /** An earlier store would ignore the wish, and send the changes without them. */
  'the previous values of a watch': 5,
  /** One request carries many gets and scans. An earlier store lacks the call. */
  batchReads: 6,
  /** An archive reads the changes of raw keys from the leaders. An earlier store lacks the call, and cannot read such files. */
  rawChanges: 7,
  /** Erased data are removed from the files of all stores. An earlier store lacks the calls. */
  purges: 7,
  /** Regions that cannot move grow and join. An earlier store would cut them again, without harm. */
  grownRegions: 7,
  /** A leader filters, counts and totals the rows of a range. An earlier store lacks the call. */
  passes: 8,
  /** A leader deletes a page of entries with their rows, and writes or removes a page of an index's rows. An earlier store lacks the calls. */
  pageWrites: 8,
  /** A leader applies patches. An earlier store refuses them without harm. */
  patches: 8,
  /** A leader estimates the sizes of collections and indexes. An earlier store lacks the call. */
  sizes: 8,
  /** A leader evaluates conditions and totals by the present rules of comparison. An earlier store would give other results. */
  comparisons: 9,
  /** The rows of an index have the present format. An earlier store would write and check other rows. */
  indexRows: 9,
  /** A leader orders the rows of a page or an aggregate. An earlier store would ignore the order. */
  orderedScans: 9,
  /** Values may hold objects of `Temporal`. An earlier store cannot read those. */
  temporalValues: 9,
} as const;

/** Something that a cluster may use only from some version on. */
export type ClusterFeature = keyof typeof firstVersions;

/** The version of a store that says nothing of its version. */
export const oldestVersion: number = versions[0].version;

/** The binary version of this release. */
export const currentVersion: number = Math.max(...versions.map(({ version }) => version));

/** The fields of `metapb.Store` and `schedulerpb.StoreStats` that tell a store's versions. Releases before 0.5 know only the flags. */
export type VersionFields = Pick<
  metapb.Store,
  'binaryVersion' | 'readyVersion' | 'hasCollections' | 'hasIndexes' | 'hasHistoryFamily'
>;

/** The first cluster version that allows a feature. */
export function firstVersionOf(feature: ClusterFeature): number {
  return firstVersions[feature];
}

/** The release that brought a version, for people. */
export function releaseOf(version: number): string {
  return versions.find((row) => row.version === version)?.release ?? `later than ${releaseOf(currentVersion)}`;
}

/** The format that all directories need before the cluster may have a version. */
export function directoryFormatOf(version: number): number {
  const row = versions.findLast((one) => one.version <= version);
  assert(row !== undefined, 'no version is lower than the oldest');
  return row.directoryFormat;
}

/** The version below which a cluster that has had `version` cannot fall, since all earlier releases refuse its directories. */
export function lastingVersionOf(version: number): number {
  const format = directoryFormatOf(version);
  return Math.min(...versions.filter((row) => row.directoryFormat === format).map((row) => row.version));
}

/** What a store of this release says of itself. A store without a directory is ready for every version. */
export function versionFieldsOf(directoryFormat: number = Number.POSITIVE_INFINITY): VersionFields {
  const readyVersion = versions.findLast((row) => row.directoryFormat <= directoryFormat)?.version;
  assert(readyVersion !== undefined, 'a directory is converted to a format of some version before its store opens');
  return {
    binaryVersion: currentVersion,
    readyVersion,
    hasCollections: readyVersion >= firstVersions.collections,
    hasIndexes: readyVersion >= firstVersions.indexes,
    hasHistoryFamily: readyVersion >= firstVersions.historyFamily,
  };
}

/** The latest version that a store is known to be ready for. */
export function readyVersionOf({ hasCollections, hasHistoryFamily, readyVersion }: VersionFields): number {
  if (readyVersion !== undefined) return readyVersion;
  // Release 0.4 sets `hasIndexes` too, but its scheduler keeps earlier stores out by this flag.
  if (hasHistoryFamily === true) return firstVersions.historyFamily;
  return hasCollections === true ? firstVersions.collections : oldestVersion;
}

/** The latest version that a store's program is known to have. */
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

/** The lowest version that has all features of a cluster version. So a release that adds no feature leaves the way back open. */
export function lowestAdmittedVersion(clusterVersion: number): number {
  return Math.max(oldestVersion, ...Object.values(firstVersions).filter((version) => version <= clusterVersion));
}

/** Whether a cluster with these stores may have records in the column family `history`. */
export function usesHistoryFamily(stores: readonly metapb.Store[]): boolean {
  return clusterVersionOf(stores) >= firstVersions.historyFamily;
}

function lowestOf(numbers: readonly number[]): number {
  return numbers.length === 0 ? oldestVersion : Math.min(...numbers);
}
