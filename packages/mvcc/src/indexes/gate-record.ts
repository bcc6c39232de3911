// A region that begins in the middle of a collection keeps that collection's gate next to its safe point:
//
//   cluster id (8 bytes)   version of the region (8)   generation (8)   whether there are indexes (1)   the collection's prefix
//
// The record is only a copy, which holds for one range in one cluster. After a split, a merge or a restore it counts as missing.
//
// Release 0.4 writes the record without the prefix, and a misrouted request could make it write that of another collection. So such a record
// counts as missing too, as a record with the prefix does for 0.4. Either leader then reads the catalog, and replaces the record.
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
const prefixAt = stampBytes + 9;

/** The recorded gate, if the record is for this collection and the region as it is. */
export function readGate(view: RegionView, clusterId: number, stem: string): Gate | undefined {
  const key = gateKeyOf(view);
  const record = Buffer.from((key && readUnlessDamaged(view, key)) ?? []);
  if (record.toString('latin1', prefixAt) !== stem || !stampOf(view, clusterId).equals(record.subarray(0, stampBytes)))
    return undefined;
  return { generation: record.readBigUInt64BE(stampBytes), hasIndexes: record[prefixAt - 1] === 1 };
}

/** Adds the change that records a gate, unless the record says so already or has no place. */
export function recordGate(
  changes: RecordChanges,
  view: RegionView,
  clusterId: number,
  stem: string,
  gate: Gate,
): void {
  const key = gateKeyOf(view);
  if (key === undefined || readGate(view, clusterId, stem)?.generation === gate.generation) return;
  const record = Buffer.concat([stampOf(view, clusterId)], prefixAt + stem.length);
  record.writeBigUInt64BE(gate.generation, stampBytes);
  record[prefixAt - 1] = gate.hasIndexes ? 1 : 0;
  record.write(stem, prefixAt, 'latin1');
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
