// Brings a chunk up to date with the keys that were written since it was made.

import type { Chunk } from '../columns/chunk.ts';
import { keyOfName } from '../columns/chunk-rows.ts';
import type { KeyRecords } from '../records/key-records.ts';
import type { Write } from '../records/write-record.ts';
import type { RegionSteps } from '../region-steps.ts';
import type { RegionView } from '../region-storage.ts';

const noBytes = new Uint8Array(0);

/**
 * Folds a changed key into a kept chunk, unless that key is locked or a write to it may be under way. A commit after `version` is left to a later
 * query, so that no query raises the chunk's floor beyond its own timestamp.
 */
export function foldKey(chunk: Chunk, name: string, version: bigint, steps: RegionSteps, view: RegionView): void {
  if (steps.latches.isHeld(name)) return;
  const records = steps.scopeOf(view).records(keyOfName(name), name);
  if (records.lock !== undefined || records.newest.commit > version) return;
  const newest = records.newestDataUpTo(version);
  const stored = newest?.write.kind === 'put' ? storedOf(records, newest.write, chunk.reader.needsValues) : undefined;
  chunk.fold(name, stored, newest?.at ?? 0n, steps.limits.foldedKeysPerChunk);
  steps.hits.foldedRows += 1;
  steps.knowledge.memory(view).columns.review(chunk);
}

/** A long value is not read only to learn that it has no expiry. */
function storedOf(records: KeyRecords, write: Write, needsValue: boolean): Uint8Array {
  const isSpared = !needsValue && write.value === undefined && records.markedExpiry === undefined;
  return isSpared ? noBytes : records.valueOf(write);
}
