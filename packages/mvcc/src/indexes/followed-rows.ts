// A store adds to the rows of a lookup the keys to which they lead, so that the client need not ask for them.

import { kvrpcpb } from '@flotilla/protocol';
import { keyText, successorOf } from '@flotilla/region';
import { assert } from '@flotilla/runtime';
import { holdsKey, targetsOfRows } from '@flotilla/txn-format';
import { bytesOfPair } from '../key-error.ts';
import type { RegionSteps } from '../region-steps.ts';
import type { RegionView } from '../region-storage.ts';
import { readKey } from '../steps/read.ts';

/** Reads a key in the lookup's snapshot without a wait. A key for which it gives `undefined` is left to a get of the client. */
export type ReadAtOnce = (key: Uint8Array) => kvrpcpb.GetResponse | undefined;

type Store = Pick<RegionSteps, 'hits' | 'limits'>;

const noLocks: readonly bigint[] = [];
const noKey = new Uint8Array(0);

/** The entry of the row that a get has found, or the catalog if it has found none. */
export function followRow(
  store: Store,
  key: Uint8Array,
  row: kvrpcpb.GetResponse,
  read: ReadAtOnce,
): kvrpcpb.FollowedRows | undefined {
  return readTargets(store, targetsOfRows({ start: key, end: successorOf(key) }, [row], row.notFound), read);
}

/** The entries of the rows that a scan has found, and the catalog, as far as the scan asks for them. */
export function followRows(
  store: Store,
  { endKey: end = noKey, startKey: start, withCatalog = false, withEntries = false }: kvrpcpb.ScanRequest,
  { pairs }: kvrpcpb.ScanResponse,
  read: ReadAtOnce,
): kvrpcpb.FollowedRows | undefined {
  const rows = withEntries ? pairs.slice(0, store.limits.followedRows) : [];
  return readTargets(store, targetsOfRows({ start, end }, rows, withCatalog), read);
}

/** A leader's response to a scan, with the keys that the scan asks to be followed. */
export function withFollowed(
  steps: RegionSteps,
  context: kvrpcpb.Context,
  limits: Store['limits'],
  request: kvrpcpb.ScanRequest,
  response: kvrpcpb.ScanResponse,
): kvrpcpb.ScanResponse {
  if ((request.withCatalog !== true && request.withEntries !== true) || response.regionError !== undefined)
    return response;
  const read = readAsLeader(steps, context, request.version);
  return { ...response, followed: followRows({ hits: steps.hits, limits }, request, response, read) };
}

/**
 * How a leader reads the keys of its region. The request has raised the max read timestamp to `version` and has been confirmed, so each key
 * is read as a get would read it. A key for which a get would have to wait, or to write, is left to that get. The result serves for one turn.
 */
export function readAsLeader(steps: RegionSteps, context: kvrpcpb.Context, version: bigint): ReadAtOnce {
  const view = steps.withSafePoint(steps.storage.view(context));
  return view.type === 'refused' ? () => undefined : readInView(steps, view.value, version);
}

/** As `readAsLeader`, in a view whose safe point is known. */
export function readInView(steps: RegionSteps, view: RegionView, version: bigint): ReadAtOnce {
  const scope = steps.scopeOf(view);
  return (key) => {
    const name = keyText(key);
    if (!holdsKey(view, key) || steps.maxReadTs.beforeKey(key, version, name) !== undefined) return undefined;
    const found = readKey({ key, version, passLocks: noLocks }, scope, name);
    assert(
      found === undefined || found.notFound || (found.commitTs ?? 0n) <= version,
      "a followed key lies in its lookup's snapshot",
    );
    return found === undefined || found.error !== undefined || steps.hasExpired(found.value) ? undefined : found;
  };
}

function readTargets(
  { hits, limits }: Store,
  keys: readonly Uint8Array[],
  read: ReadAtOnce,
): kvrpcpb.FollowedRows | undefined {
  const pairs: kvrpcpb.KvPair[] = [];
  let bytes = 0;
  for (const key of keys.slice(0, limits.followedRows)) {
    const found = read(key);
    if (found === undefined || found.notFound) continue;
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
