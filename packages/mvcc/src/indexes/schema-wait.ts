import { kvrpcpb } from '@flotilla/protocol';
import { collectionPrefix, keyText, prefixEnd } from '@flotilla/region';
import { maxKeyErrors } from '../key-error.ts';
import { contextOf, type RegionSteps } from '../region-steps.ts';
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
  const found = await steps.findLocks(context, {
    startKey,
    endKey,
    maxVersion: version,
    limit: Number.POSITIVE_INFINITY,
  });
  if (found.regionError !== undefined) return create({ regionError: found.regionError });
  const now = steps.storage.view(context);
  if (now.type === 'refused') return create({ regionError: now.error });
  const scope = steps.scopeOf(now.value);
  const errors: kvrpcpb.KeyError[] = [];
  for (const locked of found.locks) {
    if (errors.length === maxKeyErrors) break;
    // A key that is only locked for update has its schema version checked when it is prewritten.
    if (scope.records(locked.key).lock?.kind !== 'pessimistic') errors.push(kvrpcpb.KeyError.create({ locked }));
  }
  return create({ errors });
}
