import type { LeadHistory, metapb, schedulerpb } from '@flotilla/protocol';
import type { Links } from '@flotilla/runtime';
import type { Observable } from 'rxjs';

/** How the scheduler answered a bootstrap: only the first store of a cluster gets `bootstrapped`. */
export type BootstrapOutcome = 'bootstrapped' | 'alreadyBootstrapped';

/** A region as the scheduler knows it from heartbeats. */
export interface RegionWithLeader {
  readonly region: metapb.Region;
  readonly leader: metapb.Peer | undefined;
}

/** A request for the roster; fields that its change does not need may be left out. */
export type RosterFields = Partial<Omit<schedulerpb.RosterRequest, 'header'>>;

/** Counts of the worker that calls the scheduler, as other task workers have them. */
export interface SchedulerWorkerStats {
  /** Tasks that have completed, whatever the scheduler answered. */
  readonly done: number;
  /** Tasks that were cut off. */
  readonly failed: number;
  readonly retried: number;
  /** Times that the worker failed and was replaced. */
  readonly replaced: number;
  readonly pending: number;
  readonly isRunning: boolean;
  /** Where heartbeats and orders are carried at present. */
  readonly runsOn?: 'thread' | 'inline' | undefined;
  /** The `threadId` of the worker's thread, while there is one. */
  readonly threadId?: number | undefined;
}

/** The scheduler as stores and clients see it. Every call rejects with a `SchedulerError` of a stable `code`. */
export interface SchedulerClient {
  /** The cluster's id, learned from the scheduler at connection. */
  readonly clusterId: number;
  /**
   * The addresses at which the scheduler is looked for now, each `host:port`. A client that is made later begins with these, since the
   * addresses given at first may be gone. Undefined for a client that uses no network.
   */
  readonly endpoints?: readonly string[];
  /** The links to the cluster's addresses, which clients of the stores share. They end with this client. */
  readonly links?: Links | undefined;
  /** Records the first store and the first region together, atomically, exactly once in a cluster's life. */
  bootstrap(store: metapb.Store, region: metapb.Region, signal?: AbortSignal): Promise<BootstrapOutcome>;
  isBootstrapped(signal?: AbortSignal): Promise<boolean>;
  /**
   * An id never given out before, for a store, region or peer. A new store gives its address, and gets the id of the roster's member
   * that is to start there, if there is one.
   */
  allocId(signal?: AbortSignal, storeAddress?: string): Promise<number>;
  /**
   * `count` timestamps, 1 to 2^18, of which the last is returned: they have one physical part and consecutive logical ones. Each
   * is larger than every timestamp that was given out, to any client, before the call.
   *
   * This call and the two for the safe point are optional, since only transactions and backups need them; see `timestampCallsOf`.
   */
  allocateTimestamps?(count: number, signal?: AbortSignal): Promise<schedulerpb.Timestamp>;
  /** As `allocateTimestamps`, from a scheduler in this process; `undefined` if that call would have to wait, or would fail. */
  timestampsAtOnce?(count: number): schedulerpb.Timestamp | undefined;
  /** Up to when versions of transactional keys may have been collected, in milliseconds of the timestamps; 0 for never. */
  getGcSafePoint?(signal?: AbortSignal): Promise<number>;
  /** Moves the safe point forward; resolves with the one that holds, which never goes back. */
  updateGcSafePoint?(safePoint: number, signal?: AbortSignal): Promise<number>;
  /** The leads that timestamps have had over the scheduler's clock. */
  getLeadHistory?(signal?: AbortSignal): Promise<LeadHistory>;
  /** The setting `versionLifetimeSec`, in milliseconds; 0 leaves the lifetime of old versions to whoever collects them. */
  getVersionLifetime?(signal?: AbortSignal): Promise<number>;
  /** Changes that setting. */
  changeVersionLifetime?(lifetimeMs: number, signal?: AbortSignal): Promise<void>;
  putStore(store: metapb.Store, signal?: AbortSignal): Promise<void>;
  /** `undefined` when no such store was ever put. */
  getStore(storeId: number, signal?: AbortSignal): Promise<metapb.Store | undefined>;
  getAllStores(signal?: AbortSignal): Promise<readonly metapb.Store[]>;
  /**
   * Makes a change to the member list of etcd's protocol, if the request has one, and returns the list. Optional, since only etcd's server
   * needs it.
   */
  roster?(request: RosterFields, signal?: AbortSignal): Promise<schedulerpb.RosterResponse>;
  /** The region whose range holds `key`. */
  getRegion(key: Uint8Array, signal?: AbortSignal): Promise<RegionWithLeader | undefined>;
  getRegionById(regionId: number, signal?: AbortSignal): Promise<RegionWithLeader | undefined>;
  /** Regions from the one that holds `startKey`, in key order, at most `limit`. */
  scanRegions(
    startKey: Uint8Array,
    endKey: Uint8Array,
    limit: number,
    signal?: AbortSignal,
  ): Promise<readonly RegionWithLeader[]>;
  /**
   * Ids for `count` new regions, 1 to 256, and their peers, one for each peer of `region`: all of them in `ids`, the first
   * in the old fields too. Rejects with `regionNotFound` when the region is unknown, or no longer as it was.
   */
  askSplit(region: metapb.Region, count: number, signal?: AbortSignal): Promise<schedulerpb.AskSplitResponse>;
  /**
   * Tells all parts of a finished split, in key order; they take the place of the region that was split at once. Parts
   * that a newer report has overtaken change nothing. Rejects with `regionNotFound` when all of them are.
   */
  reportSplit(regions: readonly metapb.Region[], signal?: AbortSignal): Promise<void>;
  storeHeartbeat(stats: schedulerpb.StoreStats, signal?: AbortSignal): Promise<void>;
  /** Reports a region; sent by its leader only. Never blocks: a heartbeat that cannot be sent is dropped, the next one says the same. */
  regionHeartbeat(heartbeat: schedulerpb.RegionHeartbeatRequest): void;
  /** The scheduler's requests for regions led by this client's store. */
  readonly regionHeartbeatResponses: Observable<schedulerpb.RegionHeartbeatResponse>;
  /** Undefined where the calls are made by no worker of their own. */
  readonly workerStats?: SchedulerWorkerStats;
  close(): Promise<void>;
}
