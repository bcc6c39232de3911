// Reads a range into chunks, on whichever thread. It is the walk of any scan, with its locks, expiries and limits.
import { type kvrpcpb, resumeKeyOf } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import type { TimeSlice } from '@flotilla/runtime';
import { ChunkBuilder, type ChunkRows, edgeBehind } from '../columns/chunk-rows.ts';
import type { ColumnSource } from '../columns/column-source.ts';
import type { Scanned } from '../reads/view-scan.ts';
import type { RecordSnapshot } from '../region-storage.ts';
import { type ScanHelp, type Selection, scanRegion } from '../steps/scan.ts';

/** What a load answers beside the locks in its way, which are the only `pairs` of its response. */
export interface LoadResults {
  /** In the direction of the scan. They cover the range up to the `resumeKey`, or else all of it. */
  readonly chunks: readonly ChunkRows[];
}

/** The request's range has both its bounds. */
export async function loadChunks(
  snapshot: RecordSnapshot,
  request: kvrpcpb.ScanRequest,
  help: ScanHelp,
  sources: readonly ColumnSource[],
  slice: TimeSlice | undefined,
): Promise<Scanned<LoadResults>> {
  const { endKey, reverse, startKey, version } = request;
  const [near, far] = reverse ? [endKey, startKey] : [startKey, endKey];
  const builder = new ChunkBuilder(sources, keyText(near), reverse, help.limits.rowsPerChunk);
  const selection: Selection = {
    needsValues: builder.needsValues,
    get isFull() {
      return builder.isFull;
    },
    notePassed({ key, lock, newestCommit }) {
      if (lock !== undefined || newestCommit === undefined || newestCommit > version) builder.addUnsettled(key);
    },
    prepare: () => (builder.needsValues && slice?.isOver ? slice.pause() : undefined),
    takes(key, stored) {
      builder.addRow(key, stored);
      return false;
    },
  };
  const isExpired = (key: Uint8Array, value: Uint8Array): boolean => {
    const hasExpired = help.isExpired(key, value);
    if (hasExpired) builder.addUnsettled(key);
    return hasExpired;
  };
  const scanned = await scanRegion(snapshot, request, { ...help, isExpired, selection });
  const resumeKey = resumeKeyOf(scanned);
  const edge = resumeKey.length === 0 ? keyText(far) : edgeBehind(keyText(resumeKey), reverse);
  return { ...scanned, resumeKey, chunks: builder.finish(edge) };
}
