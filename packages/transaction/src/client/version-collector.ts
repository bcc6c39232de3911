import { flotillapb, kvrpcpb, type metapb } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import { type SchedulerClient, timestampCallsOf } from '@flotilla/scheduler-client';
import { clusterKeyOf, transactionKeyEnd, transactionKeyStart, userKeyOf } from '../key-encoding.ts';
import { physicalOf, timestampOf } from '../timestamp.ts';
import type { ClientParts } from './client-parts.ts';
import { Patience } from './patience.ts';
import { readHolds, removeHold } from './snapshot-hold.ts';

/** A hold is respected for this long; then its transaction has to begin anew. */
const maxHeldMs = 3_600_000;
const locksPerRequest = 256;

const { Transactions } = flotillapb;

/** The outcome of a collection. */
export interface Collection {
  /** Snapshots before this can no longer be read. */
  readonly safePoint: bigint;
  /** Regions in which old locks of live transactions were in the way. */
  readonly skippedRegions: number;
}

/**
 * Forgets versions that nobody reads any more, in all regions: first the safe point is made known, then locks from before it are ended,
 * then each region collects.
 */
export async function collectVersions(
  parts: ClientParts,
  schedulerClient: Pick<SchedulerClient, 'updateGcSafePoint'>,
  lifetimeMs: number,
  signal?: AbortSignal,
): Promise<Collection> {
  const now = await parts.timestamps.next();
  const nowMs = physicalOf(now);
  let safeMs = Math.max(0, nowMs - lifetimeMs);
  for (const hold of await readHolds(parts)) {
    if (hold.untilMs < nowMs) await removeHold(hold, parts);
    // What began at the safe point itself could still read, but no longer write.
    else safeMs = Math.min(safeMs, Math.max(physicalOf(hold.oldest) - 1, nowMs - maxHeldMs));
  }
  const safePoint = timestampOf(await timestampCallsOf(schedulerClient).updateGcSafePoint(safeMs, signal), 0);
  let skippedRegions = 0;
  for (let start = transactionKeyStart; compareKeys(start, transactionKeyEnd) < 0; ) {
    signal?.throwIfAborted();
    const patience = new Patience(parts.runtime.clock, parts.config, 0, signal);
    const { region, state } = await endOldLocks(start, safePoint, parts, patience);
    if (state === 'free') {
      const build = (context: kvrpcpb.Context) => kvrpcpb.GcRequest.create({ context, safePoint });
      await parts.requests.byClusterKey('gc', start, Transactions.kvGc, build, { signal, timeoutMs: maxHeldMs });
    } else if (state === 'locked') {
      skippedRegions += 1;
    }
    if (region.endKey.length === 0) break;
    start = region.endKey;
  }
  return { safePoint, skippedRegions };
}

/** Ends locks from before the safe point; tells whether any is left in the region, or nothing is there to do at all. */
async function endOldLocks(
  start: Uint8Array,
  maxVersion: bigint,
  parts: ClientParts,
  patience: Patience,
): Promise<{ readonly state: 'free' | 'locked' | 'clean'; readonly region: metapb.Region }> {
  let state: 'free' | 'locked' = 'free';
  for (let from = start; ; ) {
    const startKey = userKeyOf(from) ?? new Uint8Array(0);
    const build = (context: kvrpcpb.Context) => {
      return kvrpcpb.ScanLocksRequest.create({ context, startKey, maxVersion, limit: locksPerRequest });
    };
    const { kvScanLocks } = Transactions;
    const { region, response } = await parts.requests.byClusterKey('locks', from, kvScanLocks, build, patience.options);
    if (response.isClean) return { state: 'clean', region };
    for (const lock of response.locks) {
      const fate = await parts.resolver.fateOf(lock, 0n, patience.options);
      if (fate.type === 'alive') state = 'locked';
      else await parts.resolver.resolve(lock, fate, patience.options);
    }
    const last = response.locks.at(-1);
    if (last === undefined || response.locks.length < locksPerRequest) return { state, region };
    from = clusterKeyOf(Buffer.concat([last.key, Buffer.of(0)]));
  }
}
