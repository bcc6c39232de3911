// A scan of a region whose leader is confirmed, and has applied all that the scan's snapshot shows.
import { kvrpcpb } from '@flotilla/protocol';
import { isEntryKey } from '@flotilla/region';
import { expiryOf, timeOf } from '@flotilla/txn-format';
import type { TransactionLimits } from '../limits.ts';
import type { LeaderMemory } from '../memory/region-knowledge.ts';
import type { RegionSteps } from '../region-steps.ts';
import type { RecordSnapshot, RegionView } from '../region-storage.ts';
import { snapshotRefusal } from '../steps/read.ts';
import { type ScanHelp, scanRegion } from '../steps/scan.ts';

/** One scan, and the view in whose turn it begins. */
export interface ViewScan {
  readonly steps: RegionSteps;
  readonly context: kvrpcpb.Context;
  readonly view: RegionView;
  readonly request: kvrpcpb.ScanRequest;
  readonly limits: TransactionLimits;
  /** The entries that expire up to this time are left out, and their keys are added to `expired`. */
  readonly expiredUpToMs: number;
  readonly expired: Uint8Array[];
}

/** The response to a scan, which has `More` unless it is a refusal. */
export type Scanned<More = unknown> = kvrpcpb.ScanResponse & Partial<More>;

/** Reads the records of a scan. */
export type Scanner<More = unknown> = (scan: ViewScan) => Promise<Scanned<More>>;

type Walk<More> = (snapshot: RecordSnapshot, request: kvrpcpb.ScanRequest, help: ScanHelp) => Promise<Scanned<More>>;

/** Scans on the store's own thread. */
export async function scanHere<More>(
  scan: ViewScan,
  walk: Walk<More> = scanRegion as Walk<More>,
): Promise<Scanned<More>> {
  const { context, expired, expiredUpToMs, limits, request, steps, view } = scan;
  const create = kvrpcpb.ScanResponse.create as (fields: Partial<kvrpcpb.ScanResponse>) => Scanned<More>;
  const memory = steps.knowledge.memory(view);
  const recorder = memory.tombstones.record();
  const locks = memory.locked.beginReading();
  const isExpired = (key: Uint8Array, value: Uint8Array): boolean =>
    isExpiredBy(key, value, expiredUpToMs) && expired.push(key) > 0;
  const read = (snapshot: RecordSnapshot, safePoint: bigint, now: LeaderMemory) => {
    const error = snapshotRefusal(request.version, safePoint);
    if (error !== undefined) return Promise.resolve(create({ pairs: [kvrpcpb.KvPair.create({ error })] }));
    const mayBeLocked = now === memory ? locks?.mayBeLocked : undefined;
    const { clock } = steps.runtime;
    const help = { clock, limits, tombstones: now.tombstones, recorder, isExpired, mayBeLocked };
    return walk(snapshot, request, help);
  };
  let snapshot: RecordSnapshot | undefined;
  try {
    // The leader is confirmed, so its view will do. A storage whose view gives no snapshot is asked for one, or for its refusal.
    snapshot = view.snapshot?.(request);
    return await (snapshot === undefined
      ? steps.withSnapshot({ context }, create, read, request)
      : read(snapshot, steps.knowledge.safePoint(view), memory));
  } finally {
    recorder.end();
    locks?.end();
    await snapshot?.close();
  }
}

/** The time up to which entries have expired for a read. A read of the past sees an entry that was alive then. */
export function expiryBoundOf(
  { isOfPast, pastLeadMs = 0, version }: Pick<kvrpcpb.GetRequest, 'isOfPast' | 'pastLeadMs' | 'version'>,
  nowMs: number,
): number {
  return isOfPast === true ? Math.min(nowMs, timeOf(version, pastLeadMs)) : nowMs;
}

/** Whether a pair is an entry that has expired by a time. */
export function isExpiredBy(key: Uint8Array, value: Uint8Array, timeMs: number): boolean {
  const expiresAtMs = expiryOf(value);
  return expiresAtMs !== undefined && expiresAtMs <= timeMs && isEntryKey(key);
}
