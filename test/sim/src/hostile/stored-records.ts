import { dataRange, userKey } from '@flotilla/engine';
import { isSnapshotHold, keyText, withoutVersion } from '@flotilla/region';
import type { TestCluster } from '@flotilla/test-harness';
import { versionIn } from '@flotilla/transaction/store';

/** What the regions hold, read from one replica of each. */
export interface StoredRecords {
  /** By key, the timestamps of its commits and rollbacks. */
  readonly versions: ReadonlyMap<string, readonly bigint[]>;
  readonly holds: number;
}

/** Reads the records from the engines of the regions' leaders. */
export async function readStoredRecords(cluster: TestCluster): Promise<StoredRecords> {
  const versions = new Map<string, bigint[]>();
  let holds = 0;
  for (const { region } of cluster.scheduler.regions()) {
    await cluster.until(`region ${region.id} has a leader`, () => cluster.leader(region.id) !== undefined);
    const engine = cluster.leader(region.id)?.kvEngine;
    const read = async (family: 'default' | 'write' | 'history') => {
      const pairs = engine && (await cluster.run(engine.scan(dataRange(family, region.startKey, region.endKey))));
      return (pairs ?? []).map(({ key, value }) => ({ key: userKey(family, key), value }));
    };
    holds += (await read('default')).filter(isSnapshotHold).length;
    for (const family of ['write', 'history'] as const) {
      for (const { key, value } of await read(family)) {
        const [name, at] = [keyText(withoutVersion(key)), versionIn(family, key, value)];
        if (at !== undefined) versions.set(name, [...(versions.get(name) ?? []), at]);
      }
    }
  }
  return { versions, holds };
}
