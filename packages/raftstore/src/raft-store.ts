import type { HandlerLife } from '@flotilla/actor';
import type { DiskWork, Engine } from '@flotilla/engine';
import type { flotillapb, metapb, raft_cmdpb } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import type { Observable } from 'rxjs';
import type { FirstData } from './bootstrap.ts';
import type { RegionChange, SnapshotEvent, SplitChange } from './change-feeds.ts';
import type { CommandResult } from './command-result.ts';
import type { RaftStoreConfig } from './config.ts';
import type { Inconsistency } from './consistency/inconsistency.ts';
import type { CpuGauge } from './cpu/cpu-gauge.ts';
import type { DiskSpace } from './disk/disk-space.ts';
import type { RegionMachineList } from './machine/region-machine.ts';
import type { StoreMetricsSnapshot } from './metrics.ts';
import type { ReplicaViewOutcome } from './replica-view.ts';
import type { SnapshotDirectory } from './snapshot/snapshot-directory.ts';
import type { RaftStoreError } from './store-error.ts';
import type { RaftStoreHandle } from './store-handle.ts';
import type { DirectoryFormat } from './store-version.ts';
import type { Transport } from './transport.ts';

/** Whether a store serves. Once it has failed it answers nothing but errors and has to be opened again. */
export type StoreHealth =
  { readonly status: 'serving' | 'closing' | 'closed' } | { readonly status: 'failed'; readonly error: RaftStoreError };

/** A running store, with what its owner watches. */
export interface RaftStore extends Required<RaftStoreHandle> {
  /** The store's health as it changes, beginning with the present one. */
  readonly health: Observable<StoreHealth>;
  /** Replicas of this store that turned out to differ from their leaders'. */
  readonly inconsistencies: Observable<Inconsistency>;
  /** Regions that were split, made or destroyed here, one array per batch. */
  readonly regionChanges: Observable<readonly RegionChange[]>;
  /** The splits among `regionChanges`. */
  readonly splits: Observable<readonly SplitChange[]>;
  /** Snapshots that were sent to other stores, received or taken in here, one array per batch. */
  readonly snapshotEvents: Observable<readonly SnapshotEvent[]>;
  /** Counters, queue lengths and histograms of times, as of now. */
  metrics(): StoreMetricsSnapshot;
  /** A region as this store's replica has applied it, whether or not that leads. */
  replicaView?(header: raft_cmdpb.RaftRequestHeader): ReplicaViewOutcome;
  /** What is wrong with the pace of the store's disk; `undefined` while nothing is. */
  diskTrouble?(): flotillapb.DiskTrouble | undefined;
  /** How little CPU time the process gets; `undefined` unless the store is starved. */
  cpuShortage?(): flotillapb.CpuShortage | undefined;
  /**
   * Splits a region that is led here, at keys in order or, without any, in the middle. Resolves once and never rejects: with
   * the parts in `response.adminResponse.split`, or with an error as `execute` has them.
   */
  splitRegion(order: SplitOrder): Promise<CommandResult>;
  /**
   * Says that another store has probably ended. Regions that it leads skip the first election timeout. A wrong suspicion costs a round of
   * pre-votes, which the other followers refuse. Does nothing with `leaseReads`, and must not be called while any store of the cluster has them: a
   * lease relies on followers waiting.
   */
  suspect(storeId: number): void;
  /** Says that this store is about to close. From now on other stores hand it no leadership, and its replicas campaign last. */
  announceStop?(): void;
  /** Has the machines that this store leads do their last work before a stop; `undefined` if there is none. The signal ends the waiting, and calls the stop off. */
  settleMachines?(signal: AbortSignal): Promise<unknown> | undefined;
  /**
   * Does the periodic duties now, for a process that may end before their turn: those of the state machines, the compaction of long logs,
   * and giving space back. `beforeCompaction` lets an archive read the logs first. The signal ends the work after the present step. Never rejects.
   */
  catchUp?(signal: AbortSignal, beforeCompaction?: () => Promise<void>): Promise<void>;
  /** Compacts the whole log of a region that this store leads. Checks the header as `execute` does. */
  purgeLog?(header: raft_cmdpb.RaftRequestHeader): Promise<flotillapb.PurgeRegionResponse>;
  /** Begins to remove from the files what was deleted before those compactions. The same request tells later how that has ended. */
  purgeFiles?(request: flotillapb.PurgeFilesRequest): flotillapb.PurgeFilesResponse;
}

/** Which region to split, and where. */
export interface SplitOrder {
  readonly regionId: number;
  /** Given, the region is split only if its range is still that of this epoch. */
  readonly regionEpoch?: metapb.RegionEpoch | undefined;
  readonly splitKeys: readonly Uint8Array[];
}

/** The options of a store. The store closes nothing that is passed in. */
export interface OpenRaftStoreOptions {
  readonly runtime: Runtime;
  readonly config?: Partial<RaftStoreConfig> | undefined;
  /** Data and region states. */
  readonly kvEngine: Engine;
  /** Raft logs and raft states. */
  readonly raftEngine: Engine;
  readonly transport: Transport;
  readonly schedulerClient: SchedulerClient;
  /** Where other stores and clients reach this one. */
  readonly storeAddress: string;
  /** The store's labels, as in `zone=north,host=db1`. */
  readonly labels?: string | undefined;
  /** How the store appears to etcd's clients, if not by its id and address. */
  readonly etcdMember?: metapb.EtcdMember | undefined;
  /** Where snapshot files live: a directory's path, or a twin of one. A path is needed for workers on threads. */
  readonly snapshotDirectory: string | SnapshotDirectory;
  /** Tells the room on the store's disks; by default the file systems' of the databases, where they have paths. */
  readonly diskSpace?: DiskSpace | undefined;
  /** The operations of another database of this process, such as the scheduler's. When they hang, the store's disk counts as sick. */
  readonly otherDiskWork?: (() => DiskWork | undefined) | undefined;
  /** Asked with each look at the disk. Returns why another database of the store's directory cannot go on, which then stops the store too. */
  readonly otherFailure?: (() => unknown) | undefined;
  /** As that of the `LogWriter`: the marks of the scheduler in this process, which the store keeps with its raft log. */
  readonly schedulerMarks?: (() => Uint8Array | undefined) | undefined;
  /** With it, a store that gets far less CPU time than the others hands over what it leads. */
  readonly cpuGauge?: CpuGauge | undefined;
  /**
   * Whether snapshots and split checks work on threads that open the same kv database (by default), or in this thread. `lazy` is for a store
   * inside a program: only long tasks get a thread, and an idle one does not keep the process alive. Without a directory, or where a
   * bundler has left the threads' modules behind, it is `inline`.
   */
  readonly taskWorkers?: 'inline' | 'thread' | 'lazy' | undefined;
  /** The state machines that replicas of this cluster have, the same on all of its stores; none unless given. */
  readonly machines?: RegionMachineList | undefined;
  /** For simulations: gives each handler of an inline worker a `HandlerLife`, which can end the handler in the middle of a task. */
  readonly createTaskLife?: ((worker: string) => HandlerLife) | undefined;
  /** Called once with the reason why the store had to stop; the process should end rather than go on without it. */
  readonly onFatal?: ((error: RaftStoreError) => void) | undefined;
  /** Pairs with which the cluster begins, if this store is its first; not read otherwise. */
  readonly firstData?: FirstData | undefined;
  /**
   * Opens an existing store without registering it with the scheduler, so that its machines can be subscribed to. Only the scheduler can tell
   * that the directory is no outdated copy: such a store refuses all commands, and its transport must reach nobody.
   */
  readonly isDetached?: boolean | undefined;
  /** The format of the store's directory, which the store raises once all stores can read a later one; the latest unless given. */
  readonly directoryFormat?: DirectoryFormat | undefined;
  /** Gives up opening, while the scheduler is waited for. */
  readonly signal?: AbortSignal | undefined;
}
