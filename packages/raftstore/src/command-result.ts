import type { KeyValue } from '@flotilla/engine';
import type { metapb, raft_cmdpb } from '@flotilla/protocol';

/**
 * A consistent view of one region, for reads that a single command cannot hold. Must be closed; it ends by itself after
 * `regionSnapshotMaxAgeMs`.
 */
export interface RegionSnapshot {
  readonly region: metapb.Region;
  /** @throws {RegionSnapshotError} with code `keyNotInRegion`, `unknownColumnFamily`, `snapshotExpired` or `snapshotClosed`. */
  get(columnFamily: string, key: Uint8Array): Promise<Uint8Array | undefined>;
  /** As `get`, but without the thread pool. The snapshots that a store opens always have this method. */
  getSync?(columnFamily: string, key: Uint8Array): Uint8Array | undefined;
  /**
   * Pairs of the region from `start` in key order, keys without their column family; never past the region's end.
   *
   * @throws {RegionSnapshotError} as `get`; `start` is a key of the region too.
   */
  scan(
    columnFamily: string,
    start: Uint8Array,
    limit: number,
    maxBytes: number,
    options?: SnapshotScanOptions,
  ): Promise<KeyValue[]>;
  close(): Promise<void>;
}

/** How much of a region a scan passes, and from which side. */
export interface SnapshotScanOptions {
  /** Excluded; the region's end unless given. */
  readonly end?: Uint8Array | undefined;
  /** From the end back to `start`. */
  readonly isReverse?: boolean | undefined;
}

/** How a command ended. A `snap` request that succeeded brings a snapshot, which the receiver closes. */
export interface CommandResult {
  readonly response: raft_cmdpb.RaftCmdResponse;
  readonly snapshot?: RegionSnapshot | undefined;
}
