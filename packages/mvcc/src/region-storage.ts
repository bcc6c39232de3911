import type { DamageError, KeyValue, StoredFamily } from '@flotilla/engine';
import type { errorpb, kvrpcpb, metapb } from '@flotilla/protocol';
import type { LeaderView } from '@flotilla/raftstore';

/** Reads single records of a region, with keys as the cluster has them. */
export interface RecordReader {
  get(family: StoredFamily, key: Uint8Array): Uint8Array | undefined;
}

/** One region as its leader has applied it, valid until the caller's next `await`. */
export interface RegionView extends RecordReader {
  readonly regionId: number;
  /** The leader's term. */
  readonly term: number;
  /** Grows with each split and merge. */
  readonly version: number;
  readonly startKey: Uint8Array;
  /** Empty for the end of all keys. */
  readonly endKey: Uint8Array;
  /** Returns true if a read from this view needs no `confirm`. */
  readonly confirmAtOnce?: (() => boolean) | undefined;
  /** Everything up to this entry of the region's log is applied. */
  readonly appliedIndex?: number | undefined;
  /**
   * At least the keys of the cluster that were put into a region after an entry of its log, or of the log of the region from which it was
   * split. `undefined` if the logs do not tell within `maxBytes`.
   */
  readonly keysWrittenSince?: LeaderView['keysWrittenSince'];
  readonly getMany?: LeaderView['getMany'];
  readonly meter?: LeaderView['meter'];
  readonly announceApplied?: LeaderView['announceApplied'];
  /** The same data for longer, as far as `range` goes; `undefined` when too many snapshots are open. No quorum is asked. */
  readonly snapshot?: ((range?: kvrpcpb.ReadRange) => RecordSnapshot | undefined) | undefined;
}

/** One region as any of its replicas has applied it, valid until the caller's next `await`. */
export interface ReplicaView extends RegionView {
  readonly appliedIndex: number;
  /** The leader as far as the replica knows, which may be the replica itself. */
  readonly leader: metapb.Peer | undefined;
  readonly isLeader: boolean;
  /** The region that holds a key of the cluster, among those of which the store has a replica. */
  regionAt(key: Uint8Array): metapb.Region | undefined;
  /** The same data for longer; `undefined` when too many snapshots are open. */
  openSnapshot(): RecordSnapshot | undefined;
}

/** Which pairs of a region a scan returns. */
export interface RecordRange {
  readonly start: Uint8Array;
  /** Excluded; without it, the region's end. */
  readonly end?: Uint8Array | undefined;
  readonly limit: number;
  readonly maxBytes: number;
  readonly isReverse?: boolean | undefined;
}

/** One region as it was at a moment; must be closed. */
export interface RecordSnapshot {
  readonly startKey: Uint8Array;
  readonly endKey: Uint8Array;
  get(family: StoredFamily, key: Uint8Array): Promise<Uint8Array | undefined>;
  /** As `get`, but holds up the thread; meant for short records such as locks. */
  getSync(family: StoredFamily, key: Uint8Array): Uint8Array | undefined;
  scan(family: StoredFamily, range: RecordRange): Promise<readonly KeyValue[]>;
  close(): Promise<void>;
}

/** A record to put, or, without a value, to delete. */
export interface RecordChange {
  readonly family: StoredFamily;
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
}

/** The answer of a region: the result, or the reason why there is none. */
export type RegionOutcome<T> =
  { readonly type: 'done'; readonly value: T } | { readonly type: 'refused'; readonly error: errorpb.Error };

/** The replicated regions of a store, as far as transactions need them. Every method takes the caller's idea of the region. */
export interface RegionStorage {
  /**
   * The region as it is, if it is led from here and everything that earlier leaders committed is applied. Nobody confirms that
   * the store still leads: what is derived from the view is either written for its term, or confirmed afterwards.
   */
  view(context: kvrpcpb.Context): RegionOutcome<RegionView>;
  /** The region as this store's replica has it, however far that is behind. Without this method the store answers no nearby reads. */
  replicaView?(context: kvrpcpb.Context): RegionOutcome<ReplicaView> | undefined;
  /** Waits until a quorum has confirmed that the store led the region after the call began. */
  confirm(context: kvrpcpb.Context): Promise<errorpb.Error | undefined>;
  /** The region as it is at some moment of the call. With `range`, nothing outside will be read, so that writes there cost the snapshot nothing. */
  snapshot(context: kvrpcpb.Context, range?: kvrpcpb.ReadRange): Promise<RegionOutcome<RecordSnapshot>>;
  /**
   * Writes all changes or none, and none once somebody else may have led since the view's term. A full disk refuses only the changes
   * that bring users' values, which `addsData` tells, and near the end of its reserve those with `needsRoom`.
   */
  write(
    context: kvrpcpb.Context,
    term: number,
    changes: readonly RecordChange[],
    addsData?: boolean,
    needsRoom?: boolean,
  ): Promise<WriteOutcome>;
  /** The region's answer to a request that has met damaged records. Without this method such a request fails with the error. */
  refusalOfDamage?(context: kvrpcpb.Context, error: DamageError): errorpb.Error;
}

/** The outcome of a write. */
export interface WriteOutcome {
  readonly error: errorpb.Error | undefined;
  /**
   * When nobody knows yet whether it took effect: resolves once every later view shows the effect, if there is one. Until then
   * nothing may be derived from its keys.
   */
  readonly settled?: Promise<void> | undefined;
}
