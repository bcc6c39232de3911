import type { SendOutcome } from '@flotilla/actor';
import type { errorpb, flotillapb, raft_cmdpb, raft_serverpb } from '@flotilla/protocol';
import type { Observable } from 'rxjs';
import type { StoreBackupSnapshot } from './backup/store-backup-snapshot.ts';
import type { LeadershipChange } from './change-feeds.ts';
import type { CommandResult } from './command-result.ts';
import type { LeaderViewOutcome } from './leader-view.ts';
import type { SubscribeOutcome } from './machine/region-machines.ts';
import type { SnapshotReceiver } from './snapshot/snapshot-receiver.ts';

/** The outcome of a consistency check: the hash of the leader's data, or the reason why there is none. */
export type ConsistencyOutcome =
  | { readonly type: 'hashed'; readonly hash: flotillapb.RegionHash }
  | { readonly type: 'refused'; readonly error: errorpb.Error };

/**
 * A running store as servers, clients in the same process and tests see it. A `RaftStore` has every method. Other implementations may omit
 * `submit` (callers then use `execute`), `leaderView` (needed for transactions) and `beginBackupSnapshot` (needed for backups).
 */
export interface RaftStoreHandle {
  readonly storeId: number;
  readonly clusterId: number;
  /**
   * Runs a command: writes through the log, reads by ReadIndex. Resolves exactly once and never rejects; a failure is in
   * `response.header.error`. `staleCommand` means it took no effect; `outcomeUnknown` means that nobody knows.
   * The response to the get of an absent key has no `get`; an empty value is a value.
   */
  execute(request: raft_cmdpb.RaftCmdRequest): Promise<CommandResult>;
  /** As `execute`, for callers with very many commands: `hear` is called once with the result, perhaps at once. It must not throw. */
  submit?(request: raft_cmdpb.RaftCmdRequest, hear: (result: CommandResult) => void): void;
  /**
   * A region as its leader here has applied it, for callers that write what they derive from it with the view's term. Checks the
   * header as `execute` does.
   */
  leaderView?(header: raft_cmdpb.RaftRequestHeader): LeaderViewOutcome;
  /** Hands in a message from another store. */
  deliver(message: raft_serverpb.RaftMessage): SendOutcome;
  /** @throws {SnapshotError} with code `tooManySnapshots` or `malformedSnapshot`. */
  receiveSnapshot(message: raft_serverpb.RaftMessage): Promise<SnapshotReceiver>;
  /**
   * Has every replica of a region hash its data at one entry of the log and compare its hash with the others'; this store
   * has to lead the region. Resolves with this replica's hash; what the others found is with their stores: `regionHash`,
   * and `inconsistencies`.
   */
  checkConsistency(regionId: number): Promise<ConsistencyOutcome>;
  /** The hash that this store's replica had at the last consistency check; `undefined` when there was none. */
  regionHash(regionId: number): flotillapb.RegionHash | undefined;
  /**
   * Follows the state machine that the key belongs to, by this store's replica of it; `machines` of its options has them.
   * Refused with an error as `execute` has them. The store ends a subscription when its replica goes or loses its leader.
   */
  subscribe(key: Uint8Array, payload: Uint8Array): SubscribeOutcome;
  /**
   * Has clients' writes wait for `holdMs` at the most, and begins this store's part of a consistent snapshot of the cluster; see
   * `StoreBackupSnapshot`.
   */
  beginBackupSnapshot?(holdMs: number): StoreBackupSnapshot;
  /** Every peer of this store, by region id; with `regionId`, other regions may be left out. */
  status(regionId?: number): readonly flotillapb.RegionStatus[];
  /** Leadership of this store's peers as it changes, one array per batch. */
  readonly leadershipChanges: Observable<readonly LeadershipChange[]>;
  /** Hands leadership of every region to another store where one can take it; resolves when those are elected, or when the signal aborts. */
  transferLeadershipAway(signal: AbortSignal): Promise<void>;
  /** Answers what is pending, ends the workers, closes nothing that was passed in. */
  close(): Promise<void>;
}
