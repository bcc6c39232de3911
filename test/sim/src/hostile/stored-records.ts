import { dataRange, userKey } from '@flotilla/engine';
import { isSnapshotHold, keyText, readSnapshotHold, withoutVersion } from '@flotilla/region';
import type { TestCluster } from '@flotilla/test-harness';
import { userKeyOf } from '@flotilla/transaction';
import { versionIn } from '@flotilla/transaction/store';
import { collectionOf, holdsSecret } from './secrets.ts';

/** What the regions hold, read from one replica of each. */
export interface StoredRecords {
  /** By key, the timestamps of its commits and rollbacks. */
  readonly versions: ReadonlyMap<string, readonly bigint[]>;
  /** For each hold, until when it counts. */
  readonly holds: readonly number[];
  /** The collections that have the secret in a key or a value, of any version. */
  readonly withSecret: ReadonlySet<string | undefined>;
}

/** Reads the records from the engines of the regions' leaders, each region as it is at one moment. */
export async function readStoredRecords(cluster: TestCluster): Promise<StoredRecords> {
  const versions = new Map<string, bigint[]>();
  const holds: number[] = [];
  const withSecret = new Set<string | undefined>();
  for (const { region } of cluster.scheduler.regions()) {
    await cluster.until(`region ${region.id} has a leader`, () => cluster.leader(region.id) !== undefined);
    // A commit between two scans moves a version from its head to the history, and both scans would find the version.
    const snapshot = cluster.leader(region.id)?.kvEngine.snapshot();
    const read = async (family: 'default' | 'write' | 'history') => {
      const pairs = snapshot && (await cluster.run(snapshot.scan(dataRange(family, region.startKey, region.endKey))));
      const records = (pairs ?? []).map(({ key, value }) => ({ key: userKey(family, key), value }));
      for (const { key, value } of records) {
        const own = userKeyOf(key);
        if (own !== undefined && (holdsSecret(own) || holdsSecret(value))) withSecret.add(collectionOf(own));
      }
      return records;
    };
    for (const { value } of (await read('default')).filter(isSnapshotHold)) holds.push(readSnapshotHold(value).untilMs);
    for (const family of ['write', 'history'] as const) {
      for (const { key, value } of await read(family)) {
        const [name, at] = [keyText(withoutVersion(key)), versionIn(family, key, value)];
        if (at !== undefined) versions.set(name, [...(versions.get(name) ?? []), at]);
      }
    }
    await snapshot?.close();
  }
  return { versions, holds, withSecret };
}
