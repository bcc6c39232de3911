import { kvrpcpb } from '@flotilla/protocol';
import { collectionPrefix, compareKeys, keyText, prefixEnd } from '@flotilla/region';
import { maxKeyErrors } from '../key-error.ts';
import { scanLocks } from '../steps/scan-locks.ts';
import { contextOf, type RegionSteps } from '../region-steps.ts';
import type { IndexGates } from './index-gates.ts';

const { create } = kvrpcpb.FenceEntriesResponse;

/**
 * Raises a collection's gate in one region, and waits for the writes that have passed the former gate. After the answer, only the
 * transactions whose locks it names can still commit without keeping the new generation of indexes.
 */
export async function fenceEntries(
  request: kvrpcpb.FenceEntriesRequest,
  steps: RegionSteps,
  gates: IndexGates,
): Promise<kvrpcpb.FenceEntriesResponse> {
  const { collection, generation, version } = request;
  const context = contextOf(request);
  const startKey = collectionPrefix(collection);
  const endKey = prefixEnd(startKey);
  const view = steps.enter(request, { ranges: [{ startKey, endKey }] });
  if (view.type === 'refused') return create({ regionError: view.error });
  const regionError = await gates.raise(context, keyText(startKey).slice(0, -1), generation);
  if (regionError !== undefined) return create({ regionError });
  steps.horizon.raise(version);
  await steps.latches.allReleased();
  return steps.withSnapshot(request, create, async (snapshot) => {
    const { locks } = await scanLocks(snapshot, { startKey, maxVersion: version, limit: Number.POSITIVE_INFINITY });
    const now = steps.storage.view(context);
    if (now.type === 'refused') return create({ regionError: now.error });
    const scope = steps.scopeOf(now.value);
    const errors: kvrpcpb.KeyError[] = [];
    for (const locked of locks) {
      if (compareKeys(locked.key, endKey) >= 0 || errors.length === maxKeyErrors) break;
      // A key that is only locked for update meets the gate when it is prewritten.
      if (scope.records(locked.key).lock?.kind !== 'pessimistic') errors.push(kvrpcpb.KeyError.create({ locked }));
    }
    return create({ errors });
  });
}
