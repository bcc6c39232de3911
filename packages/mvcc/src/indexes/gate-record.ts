// A region that begins in the middle of a collection keeps that collection's gate next to its safe point:
//
//   cluster id (8 bytes)   version of the region (8)   generation (8)   whether there are indexes (1)
//
// The record is only a copy, which holds for one range in one cluster. After a split, a merge or a restore it counts as missing.
import { compareKeys } from '@flotilla/region';
import type { RecordChanges } from '../records/record-changes.ts';
import { readUnlessDamaged, recordKeyOf } from '../records/safe-point-record.ts';
import type { RegionView } from '../region-storage.ts';

/** What a collection demands of its writers. */
export interface Gate {
  readonly generation: bigint;
  /** Without indexes, a writer that keeps none passes too. */
  readonly hasIndexes: boolean;
}

const stampBytes = 16;
const recordBytes = stampBytes + 9;

/** The recorded gate, if the record is for the region as it is. */
export function readGate(view: RegionView, clusterId: number): Gate | undefined {
  const key = gateKeyOf(view);
  const record = Buffer.from((key && readUnlessDamaged(view, key)) ?? []);
  if (record.length !== recordBytes || !stampOf(view, clusterId).equals(record.subarray(0, stampBytes)))
    return undefined;
  return { generation: record.readBigUInt64BE(stampBytes), hasIndexes: record.at(-1) === 1 };
}

/** Adds the change that records a gate, unless the record says so already or has no place. */
export function recordGate(changes: RecordChanges, view: RegionView, clusterId: number, gate: Gate): void {
  const key = gateKeyOf(view);
  if (key === undefined || readGate(view, clusterId)?.generation === gate.generation) return;
  const record = Buffer.concat([stampOf(view, clusterId)], recordBytes);
  record.writeBigUInt64BE(gate.generation, stampBytes);
  record[recordBytes - 1] = gate.hasIndexes ? 1 : 0;
  changes.put('default', key, record);
}

function gateKeyOf(view: RegionView): Uint8Array | undefined {
  const safePointKey = recordKeyOf(view);
  const key = safePointKey && Buffer.concat([safePointKey, Buffer.of(0, 0xff)]);
  return key !== undefined && (view.endKey.length === 0 || compareKeys(key, view.endKey) < 0) ? key : undefined;
}

function stampOf({ version }: RegionView, clusterId: number): Buffer {
  const stamp = Buffer.allocUnsafe(stampBytes);
  stamp.writeDoubleBE(clusterId);
  stamp.writeDoubleBE(version, 8);
  return stamp;
}
