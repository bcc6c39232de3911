// The `RegionRecord` of the safe point:
//
//   safe point (8 bytes)   version of the region (8), which early releases have left out
import type { RecordChange, RegionView } from '../region-storage.ts';
import { RegionRecord } from './region-record.ts';

/** The safe point in a region's data. */
export interface RecordedSafePoint {
  /** 0 without a record. */
  readonly safePoint: bigint;
  /** Whether the record is for the region's present range. After a split or merge, versions may have been collected further. */
  readonly isCurrent: boolean;
}

const safePointBytes = 8;
const record = new RegionRecord({ family: 'default', versionAt: safePointBytes });

/** A damaged record counts as missing, so that the leader asks the scheduler. */
export function readSafePoint(view: RegionView): RecordedSafePoint {
  const { content, state } = record.read(view);
  if (content?.length !== safePointBytes) return { safePoint: 0n, isCurrent: false };
  return { safePoint: content.readBigUInt64BE(), isCurrent: state === 'current' };
}

/** The change that records a safe point; `undefined` when the record says so already, or the region has no room for one. */
export function recordSafePoint(view: RegionView, safePoint: bigint): RecordChange | undefined {
  const recorded = readSafePoint(view);
  if (recorded.isCurrent && recorded.safePoint >= safePoint) return undefined;
  const content = Buffer.allocUnsafe(safePointBytes);
  content.writeBigUInt64BE(safePoint);
  return record.changeTo(view, content);
}
