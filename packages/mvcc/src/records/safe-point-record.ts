import { DamageError } from '@flotilla/engine';
import { compareKeys, isForTransactions } from '@flotilla/region';
import { transactionKeyStart } from '@flotilla/txn-format';
import type { RecordChange, RegionView } from '../region-storage.ts';

/** The safe point in a region's data. */
export interface RecordedSafePoint {
  /** 0 without a record. */
  readonly safePoint: bigint;
  /** Whether the record is for the region's present range. After a split or merge, versions may have been collected further. */
  readonly isCurrent: boolean;
}

/** Reads the record: eight bytes of safe point, and then eight of the region's version, which may be missing. */
export function readSafePoint(view: RegionView): RecordedSafePoint {
  const key = recordKeyOf(view);
  const record = Buffer.from((key && readUnlessDamaged(view, key)) ?? []);
  return {
    safePoint: record.length >= 8 ? record.readBigUInt64BE() : 0n,
    isCurrent: record.length === 16 && record.readBigUInt64BE(8) === BigInt(view.version),
  };
}

/** The change that records a safe point; `undefined` when the record says so already, or has no place. */
export function recordSafePoint(view: RegionView, safePoint: bigint): RecordChange | undefined {
  const recorded = readSafePoint(view);
  const key = recordKeyOf(view);
  if (key === undefined || (recorded.isCurrent && recorded.safePoint >= safePoint)) return undefined;
  const value = Buffer.allocUnsafe(16);
  value.writeBigUInt64BE(safePoint);
  value.writeBigUInt64BE(BigInt(view.version), 8);
  return { family: 'default', key, value };
}

/**
 * Where a region keeps its safe point: at its start, where no version of a key can lie. A start that is a text may be a key of TinyKV's
 * raw calls, so the record lies just behind it. `undefined` if the region ends before that.
 */
export function recordKeyOf({ endKey, startKey }: RegionView): Uint8Array | undefined {
  const start = compareKeys(startKey, transactionKeyStart) > 0 ? startKey : transactionKeyStart;
  const key = isForTransactions(start) ? start : Buffer.concat([start, Buffer.of(0, 0xff)]);
  return endKey.length === 0 || compareKeys(key, endKey) < 0 ? key : undefined;
}

/** A damaged record counts as missing, so that the leader asks the scheduler for the safe point and serves the keys that are whole. */
export function readUnlessDamaged(view: RegionView, key: Uint8Array): Uint8Array | undefined {
  try {
    return view.get('default', key);
  } catch (error) {
    if (error instanceof DamageError) return undefined;
    throw error;
  }
}
