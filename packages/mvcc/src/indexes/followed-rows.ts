import { kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import { bytesOfPair } from '../key-error.ts';
import { holdsKey } from '../region-door.ts';
import type { RegionSteps } from '../region-steps.ts';
import { readKey } from '../steps/read.ts';

const noLocks: readonly bigint[] = [];

/**
 * Reads the keys to which the rows of a lookup lead, so that the client need not ask for them. The request has raised the max read
 * timestamp to `version` and has been confirmed, so each key is read as a get would read it. A key for which a get would have to wait, or
 * to write, is left to that get.
 */
export function followRows(
  steps: RegionSteps,
  context: kvrpcpb.Context,
  keys: readonly Uint8Array[],
  version: bigint,
): kvrpcpb.WholeFollowedRows | undefined {
  const { hits, limits, maxReadTs, storage } = steps;
  const view = steps.withSafePoint(storage.view(context));
  if (view.type === 'refused') return undefined;
  const scope = steps.scopeOf(view.value);
  const pairs: kvrpcpb.WholeKvPair[] = [];
  let bytes = 0;
  for (const key of keys.slice(0, limits.followedRows)) {
    if (!holdsKey(view.value, key) || maxReadTs.beforeKey(key, version) !== undefined) continue;
    const found = readKey({ key, version, passLocks: noLocks }, scope, keyText(key));
    if (found === undefined || found.error !== undefined || found.notFound || steps.hasExpired(found.value)) continue;
    const { commitTs = 0n, startTs = 0n, value } = found;
    const pair = kvrpcpb.KvPair.create({ key, value, commitTs, startTs });
    // The answer has rows of its own.
    bytes += bytesOfPair(pair);
    if (bytes > limits.bytesPerScan) break;
    pairs.push(pair);
  }
  hits.followedRows += pairs.length;
  return pairs.length === 0 ? undefined : kvrpcpb.FollowedRows.create({ pairs });
}
