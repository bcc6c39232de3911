// The garbage collection removes the rows of a dropped index by their range, once the safe point has passed the drop. The catalog names the
// index until its last record is gone, so a collection that ends early leaves the rest to the next.
import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import { compareKeys, indexJobsPrefix, prefixEnd } from '@flotilla/region';
import { clusterKeyOf, collectionOfSchemaChange, rowsPrefixOf } from '@flotilla/txn-format';
import type { CollectionCallOptions } from '../call-options.ts';
import { keyBehind, scanEntries } from '../entries/entry-ranges.ts';
import { freshReader, withinTime } from '../entries/timed-call.ts';
import { ConfinedCollection, type ConfinedDependencies } from './confined-collection.ts';
import { SchemaChangeRunner } from './schema-change.ts';

/** A user's lock on the record of a schema change is waited for this long. */
const maxLockWaitMs = 1_000;
/** A failure may take the time of a call, and the next collection of old versions waits for this one. */
const maxFailures = 8;

/** Removes the rows that no snapshot from `safePoint` on has. No lock from before that timestamp may be left. */
export async function removeRetiredRows(
  deps: ConfinedDependencies,
  safePoint: bigint,
  signal: AbortSignal | undefined,
  onFailure: (collection: string, error: unknown) => void,
): Promise<void> {
  let failures = 0;
  for (const name of await changingCollections(deps, { signal })) {
    const collection = new ConfinedCollection(deps, name, { signal });
    try {
      for (const { id, since } of (await collection.readState()).catalog.retired ?? []) {
        if (since === undefined || BigInt(since) > safePoint) continue;
        if (await removeRecords(deps, rowsPrefixOf(name, id), safePoint, { signal }))
          await new SchemaChangeRunner(collection, deps.runtime, deps.config.scanPagePairs).forget(id);
      }
    } catch (error) {
      if (signal?.aborted === true) throw error;
      onFailure(name, error);
      failures += 1;
      if (failures === maxFailures) return;
    }
  }
}

async function changingCollections(deps: ConfinedDependencies, limits: CollectionCallOptions): Promise<string[]> {
  const reader = await withinTime(deps, limits, (time) => freshReader(deps, time));
  const range = {
    start: indexJobsPrefix,
    end: prefixEnd(indexJobsPrefix),
    isReverse: false,
    keysOnly: true,
    maxLockWaitMs,
  };
  const all = { ...limits, limit: Number.POSITIVE_INFINITY };
  const names: string[] = [];
  for await (const name of scanEntries(deps, reader, range, all, ({ key }) => collectionOfSchemaChange(key)))
    if (name !== undefined) names.push(name);
  return names;
}

/** Resolves with whether no record is left. */
async function removeRecords(
  deps: ConfinedDependencies,
  prefix: Uint8Array,
  safePoint: bigint,
  limits: CollectionCallOptions,
): Promise<boolean> {
  const { kvRemoveRows } = flotillapb.Transactions;
  const end = clusterKeyOf(prefixEnd(prefix));
  let isEmpty = true;
  for (const cf of ['write', 'history', 'default']) {
    for (let next: Uint8Array | undefined = clusterKeyOf(prefix); next !== undefined && compareKeys(next, end) < 0;) {
      const from: Uint8Array = next;
      const build = (context: kvrpcpb.Context) =>
        kvrpcpb.RemoveRowsRequest.create({ context, prefix, cf, from, safePoint });
      const { region, response } = await withinTime(deps, limits, (time) =>
        deps.requests.byClusterKey('remove', from, kvRemoveRows, build, time.options),
      );
      isEmpty &&= !response.leavesRecords;
      next = response.resumeKey.length > 0 ? response.resumeKey : keyBehind(region);
    }
  }
  return isEmpty;
}
