import type { kvrpcpb } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import { expiryOf, maxTimestamp } from '@flotilla/txn-format';
import type { KeyRecords } from '../records/key-records.ts';

/** Whether a key's latest committed state is the assumed one. No long value is read, so that a request cannot ask for much work. */
export function meetsPrecondition(
  records: KeyRecords,
  { commitTs, value }: kvrpcpb.PresumedState,
  nowMs: number,
): boolean {
  const found = records.newestDataUpTo(maxTimestamp);
  if (found?.write.kind !== 'put') return commitTs === 0n && value.length === 0;
  const short = found.write.value;
  // The mark of an earlier value may have stayed, which only costs the client a read.
  const expiresAtMs = short === undefined ? records.markedExpiry : expiryOf(short);
  if (records.isEntry && expiresAtMs !== undefined && expiresAtMs <= nowMs) return false;
  return value.length === 0 ? found.at === commitTs : short !== undefined && compareKeys(short, value) === 0;
}
