// Where a scan goes on after an answer. Only the store knows why it has stopped, so the number of items in an answer decides nothing.
// A store that does not set `is_last` is asked until it answers with nothing.
import type { ScanLocksResponse, ScanResponse } from './generated/kvrpcpb.ts';

const noKey = new Uint8Array(0);

/** The last key that a scan has passed; empty if the scan has reached the end of its range or region. */
export function resumeKeyOf({ isLast, pairs, resumeKey }: ScanResponse): Uint8Array {
  if (isLast === true) return noKey;
  return resumeKey.length > 0 ? resumeKey : (pairs.at(-1)?.key ?? noKey);
}

/** The `startKey` of the next request for locks; `undefined` at the end of the region. */
export function nextKeyOfLocks({ isLast, locks, resumeKey }: ScanLocksResponse): Uint8Array | undefined {
  if (isLast === true) return undefined;
  const last = locks.at(-1);
  return resumeKey ?? (last && Buffer.concat([last.key, Uint8Array.of(0)]));
}
