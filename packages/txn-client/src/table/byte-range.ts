import type { Condition } from '@flotilla/txn-format';

/** Which keys a scan passes; an absent bound is open. */
export interface ByteRange {
  readonly start: Uint8Array;
  /** Excluded. */
  readonly end: Uint8Array | undefined;
  readonly isReverse: boolean;
  /** Leaves the values out. */
  readonly keysOnly?: boolean | undefined;
  /** Only the entries that meet this condition, or the rows of an index that do not fail this `RowCondition`. */
  readonly where?: Condition | undefined;
  /** For rows of an index: the caller will get their entries next, and the collection's catalog. */
  readonly withEntries?: boolean | undefined;
  readonly withCatalog?: boolean | undefined;
  /** For `SnapshotReader.forScan`: other keys that the caller will read, unless `isProbeEmpty` tells that there are none. */
  readonly probe?: { readonly start: Uint8Array; readonly end: Uint8Array } | undefined;
  /** A key counts as present, without a value, if its lock is in the way for this long or cannot be asked about. */
  readonly maxLockWaitMs?: number | undefined;
}
