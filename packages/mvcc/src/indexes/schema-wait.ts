import { kvrpcpb } from '@flotilla/protocol';
import { collectionPrefix, compareKeys, keyText, prefixEnd } from '@flotilla/region';
import { maxKeyErrors } from '../key-error.ts';
import { contextOf, type RegionSteps } from '../region-steps.ts';
import { scanLocks } from '../steps/scan-locks.ts';
import type { SchemaVersions } from './schema-versions.ts';

const { create } = kvrpcpb.FenceEntriesResponse;

/**
 * Makes one region demand a collection's new schema version, and waits for the writes that were let in under the former one. After the
 * answer, only the transactions whose locks it names can still commit without keeping the new version.
 */
export async function awaitSchemaVersion(
  request: kvrpcpb.FenceEntriesRequest,
  steps: RegionSteps,
  schemas: SchemaVersions,
): Promise<kvrpcpb.FenceEntriesResponse> {
  const { collection, generation: schemaVersion, version } = request;
  const context = contextOf(request);
  const startKey = collectionPrefix(collection);
  const endKey = prefixEnd(startKey);
  const view = steps.enter(request, { ranges: [{ startKey, endKey }] });
  if (view.type === 'refused') return create({ regionError: view.error });
  const regionError = await schemas.raise(context, keyText(startKey), schemaVersion);
  if (regionError !== undefined) return create({ regionError });
  steps.maxReadTs.raise(version);
  await steps.latches.allReleased();
  return steps.withSnapshot(request, create, async (snapshot) => {
    const { locks } = await scanLocks(snapshot, { startKey, maxVersion: version, limit: Number.POSITIVE_INFINITY });
    const now = steps.storage.view(context);
    if (now.type === 'refused') return create({ regionError: now.error });
    const scope = steps.scopeOf(now.value);
    const errors: kvrpcpb.KeyError[] = [];
    for (const locked of locks) {
      if (compareKeys(locked.key, endKey) >= 0 || errors.length === maxKeyErrors) break;
      // A key that is only locked for update has its schema version checked when it is prewritten.
      if (scope.records(locked.key).lock?.kind !== 'pessimistic') errors.push(kvrpcpb.KeyError.create({ locked }));
    }
    return create({ errors });
  });
}
