import { flotillapb, kvrpcpb, type metapb, nextKeyOfLocks } from '@flotilla/protocol';
import { compareKeys, maxHeldMs } from '@flotilla/region';
import { type SchedulerClient, timestampCallsOf } from '@flotilla/scheduler-client';
import {
  clusterKeyOf,
  firstTimestampOf,
  physicalPartOf,
  transactionKeyEnd,
  transactionKeyStart,
  userKeyOf,
} from '@flotilla/txn-format';
import type { ClientDependencies } from '../client/client-dependencies.ts';
import { byTransaction, isBadLock, type Locks } from '../client/lock-resolver.ts';
import { CallTime } from '../time/call-time.ts';
import { isRestoring } from './restore-mark.ts';
import { readHolds, removeHold } from './snapshot-hold.ts';

const locksPerRequest = 256;
/** The most that a request can name. */
const maxSpreadMs = 2 ** 32 - 1;

const { Transactions } = flotillapb;

/** The outcome of a garbage collection. */
export interface GarbageCollectionResult {
  /** Snapshots before this can no longer be read. */
  readonly safePoint: bigint;
  /** Regions in which old locks of live transactions were in the way. Nothing since the oldest of those transactions was collected. */
  readonly skippedRegions: number;
}

/**
 * Forgets versions that nobody reads any more, in all regions: first the safe point is made known, then locks from before it are ended
 * in all regions, and only then each region collects. The fate of a lock is recorded at its primary key, which may lie in any region.
 * With `spreadMs` the leaders take that long for the work, and may go on after the call. `afterwards` removes whatever else is needless before the
 * timestamp up to which the regions collect.
 */
export async function collectVersions(
  deps: ClientDependencies,
  schedulerClient: Pick<SchedulerClient, 'updateGcSafePoint'>,
  lifetimeMs: number,
  signal?: AbortSignal,
  spreadMs = 0,
  afterwards?: (safePoint: bigint) => Promise<void>,
): Promise<GarbageCollectionResult> {
  const { clock } = deps.runtime;
  const endMs = clock.monotonicMs() + Math.min(spreadMs, maxSpreadMs);
  const {
    safePoint,
    skippedRegions,
    unclean,
    upTo = 0n,
  } = await prepareCollection(deps, schedulerClient, lifetimeMs, signal);
  for (const { start, ...known } of unclean) {
    const build = (context: kvrpcpb.Context) => {
      const leftMs = Math.max(0, Math.floor(endMs - clock.monotonicMs()));
      return kvrpcpb.GcRequest.create({ ...known, context, safePoint: upTo, spreadMs: leftMs });
    };
    await deps.requests.byClusterKey('gc', start, Transactions.kvGc, build, { signal, timeoutMs: maxHeldMs });
  }
  if (upTo > 0n) await afterwards?.(upTo);
  return { safePoint, skippedRegions };
}

interface UncleanRegion {
  readonly start: Uint8Array;
  readonly convertedUpTo: Uint8Array | undefined;
}

/** What the regions may collect. */
export interface PreparedCollection extends GarbageCollectionResult {
  /** The safe point that the lifetime alone would allow. */
  readonly due: bigint;
  /** No lock from before this timestamp is left; `undefined` during a restore, when nothing may be collected. */
  readonly upTo: bigint | undefined;
  readonly unclean: readonly UncleanRegion[];
}

/** Makes the safe point known, and ends the locks from before it in all regions. */
export async function prepareCollection(
  deps: ClientDependencies,
  schedulerClient: Pick<SchedulerClient, 'updateGcSafePoint'>,
  lifetimeMs: number,
  signal: AbortSignal | undefined,
): Promise<PreparedCollection> {
  const now = await new CallTime(deps, { signal }).timestamp(deps.timestamps);
  const nowMs = physicalPartOf(now);
  let safeMs = Math.max(0, nowMs - lifetimeMs);
  const due = firstTimestampOf(safeMs);
  for (const hold of await readHolds(deps)) {
    // A client renews its hold for a minute at a time. One that claims to last for hours would never go.
    if (hold.untilMs < nowMs || hold.untilMs > nowMs + maxHeldMs) await removeHold(hold, deps);
    // What began at the safe point itself could still read, but no longer write.
    else safeMs = Math.min(safeMs, Math.max(physicalPartOf(hold.oldest) - 1, nowMs - maxHeldMs));
  }
  const safePoint = firstTimestampOf(await timestampCallsOf(schedulerClient).updateGcSafePoint(safeMs, signal));
  // A deletion would be collected before the puts that it hides are there, and a lock undone before its primary key is.
  if (await isRestoring(deps, signal)) return { due, safePoint, skippedRegions: 0, unclean: [], upTo: undefined };
  const unclean: UncleanRegion[] = [];
  let convertedUpTo: Uint8Array | undefined;
  let skippedRegions = 0;
  let upTo = safePoint;
  for (let start = transactionKeyStart; start.length > 0 && compareKeys(start, transactionKeyEnd) < 0;) {
    const { live, region, response } = await endOldLocks(start, { safePoint, nowMs }, deps, signal);
    if (!response.isClean) unclean.push({ start, convertedUpTo });
    // After a split only the first part has the record of the conversion.
    convertedUpTo = response.convertedUpTo ?? convertedUpTo;
    if (live.length > 0) skippedRegions += 1;
    for (const began of live) if (began <= upTo) upTo = began - 1n;
    start = region.endKey;
  }
  return { due, safePoint, skippedRegions, unclean, upTo };
}

/** Ends locks from before the safe point; tells the start timestamps of those that live on, and the region's last answer. */
async function endOldLocks(
  start: Uint8Array,
  { nowMs, safePoint: maxVersion }: { readonly safePoint: bigint; readonly nowMs: number },
  deps: ClientDependencies,
  signal: AbortSignal | undefined,
): Promise<{
  readonly response: kvrpcpb.ScanLocksResponse;
  readonly live: readonly bigint[];
  readonly region: metapb.Region;
}> {
  const live: bigint[] = [];
  for (let from = start; ;) {
    const startKey = userKeyOf(from) ?? new Uint8Array(0);
    const build = (context: kvrpcpb.Context) => {
      return kvrpcpb.ScanLocksRequest.create({ context, startKey, maxVersion, limit: locksPerRequest, mayStop: true });
    };
    const { kvScanLocks } = Transactions;
    const { region, response } = await deps.requests.byClusterKey('locks', from, kvScanLocks, build, { signal });
    for (const locks of byTransaction(response.locks)) {
      if (await staysAlive(locks, nowMs, deps, new CallTime(deps, { signal }))) live.push(locks[0].lockVersion);
    }
    const next = nextKeyOfLocks(response);
    if (next === undefined) return { response, live, region };
    from = clusterKeyOf(next);
  }
}

/** Ends a transaction's locks, unless it is alive. A lock that cannot be asked about stays, and holds nothing back. */
async function staysAlive(
  locks: Locks,
  nowMs: number,
  { resolver }: ClientDependencies,
  time: CallTime,
): Promise<boolean> {
  const [{ lockVersion, primaryLock }] = locks;
  const isOverdue = physicalPartOf(lockVersion) < nowMs - maxHeldMs;
  try {
    const fate = isOverdue
      ? await resolver.finish(lockVersion, primaryLock, time)
      : await resolver.fateOf(locks[0], 0n, time);
    await resolver.resolve(locks, fate, time);
    return fate.type === 'alive';
  } catch (error) {
    if (isBadLock(error)) return false;
    throw error;
  }
}
