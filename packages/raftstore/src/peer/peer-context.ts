import type { Mailbox } from '@flotilla/actor';
import type { Engine, RaftLogStore } from '@flotilla/engine';
import type { metapb, raft_cmdpb, raft_serverpb } from '@flotilla/protocol';
import type { KeyRange, RegionTree } from '@flotilla/region';
import type { Logger, Runtime } from '@flotilla/runtime';
import type { ApplyMessage } from '../apply/message.ts';
import type { ChangeFeeds } from '../change-feeds.ts';
import type { RaftStoreConfig } from '../config.ts';
import type { ConsistencyChecker } from '../consistency/consistency-checker.ts';
import type { CpuHealth } from '../cpu/cpu-health.ts';
import type { StoreDamage } from '../damage/store-damage.ts';
import type { DiskHealth } from '../disk/disk-health.ts';
import type { DiskWatch } from '../disk/disk-watch.ts';
import type { StoreLiveness } from '../hibernation/store-liveness.ts';
import type { LogGcTask } from '../log-gc-worker/message.ts';
import type { RegionMachines } from '../machine/region-machines.ts';
import type { StoreMetrics } from '../metrics.ts';
import type { LogWriter } from '../raft-worker/log-writer.ts';
import type { RegionSnapshots } from '../region-snapshot.ts';
import type { RegionTask } from '../region-worker/message.ts';
import type { Reply } from '../reply.ts';
import type { SchedulerMessage } from '../scheduler-worker/message.ts';
import type { CopySlots } from '../snapshot/copy-slots.ts';
import type { SnapshotManager } from '../snapshot/snapshot-manager.ts';
import type { RegionSize } from '../split/region-size.ts';
import type { SplitCheckTask } from '../split-check-worker/message.ts';
import type { StoppingStores } from '../stopping-stores.ts';
import type { SnapshotInstall } from './snapshot-install.ts';

/** A new region that a split has made. */
export interface NewPart {
  readonly region: metapb.Region;
  /** Its estimated share of the region that was split. */
  readonly size: RegionSize | undefined;
  /** Whether the region that was split is led from here. */
  readonly isLed: boolean;
  /** Whether the apply worker found that this store has, or had, another peer of it. */
  readonly isSuperseded: boolean;
}

/** The parts of the store that its peers use directly. */
export interface StoreServices {
  readonly storeId: number;
  readonly clusterId: number;
  readonly config: RaftStoreConfig;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly kvEngine: Engine;
  readonly logStore: RaftLogStore;
  readonly logWriter: LogWriter;
  readonly metrics: StoreMetrics;
  readonly snapshots: SnapshotManager;
  readonly consistency: ConsistencyChecker;
  readonly disk: DiskWatch;
  readonly diskHealth: DiskHealth;
  readonly cpuHealth: CpuHealth;
  readonly damage: StoreDamage;
  readonly machines: RegionMachines;
  /** The mailbox of the scheduler worker, which talks to the scheduler. */
  readonly scheduler: Pick<Mailbox<SchedulerMessage>, 'send'>;
  /** Changes that the owner of the store is told of. */
  readonly feeds: ChangeFeeds;
  /** Which of the stores are alive that this one has hibernating regions with. */
  readonly liveness: StoreLiveness;
  readonly stopping: StoppingStores;
}

/** All that a peer may use of its store. */
export interface PeerContext extends StoreServices {
  /** The time of read leases: counts what a suspended machine slept through. */
  readonly leaseNowMs: () => number;
  /** Views of regions that readers hold. */
  readonly regionSnapshots: RegionSnapshots;
  /** Ranges of the initialised regions of this store. Invariant: changed by the raft worker alone. */
  readonly regions: RegionTree<{ readonly region: metapb.Region }>;
  /** Ranges that a snapshot under way will fill, by region id: nothing else may reserve them meanwhile. */
  readonly reservedRegions: Map<number, metapb.Region>;
  readonly copySlots: CopySlots;
  /** Bytes of entries that the apply worker has not applied. */
  readonly applyQueue: { bytes: number };
  /**
   * Ticks for which a peer created now refuses votes. A restarted store has forgotten which leaders its peers followed,
   * and those leaders may hold leases. 0 once the store has been open for an election timeout.
   */
  quietTicks(): number;
  send(message: raft_serverpb.RaftMessage): void;
  apply(message: ApplyMessage): void;
  scheduleRegionTask(task: Exclude<RegionTask, { type: 'destroy' }>): boolean;
  /** Has the region worker delete the data of a range that no region of this store owns any more. */
  deleteRange(regionId: number, range: KeyRange): void;
  scheduleLogGc(task: LogGcTask): boolean;
  scheduleSplitCheck(task: SplitCheckTask): boolean;
  /** Gives a command to this store's peer of another region. `reply` is not called if there is no such peer, or its mailbox is full. */
  command(regionId: number, request: raft_cmdpb.RaftCmdRequest, reply?: Reply): void;
  /** The region that a region of this store is being merged into. */
  mergeTargetOf(regionId: number): metapb.Region | undefined;
  /** Whether any region of this store is being merged into that one. */
  isMergeTarget(regionId: number): boolean;
  /** Ends this store's peer of a region that has become part of `merged`, which has its data from now on. */
  endMerged(regionId: number, merged: metapb.Region): void;
  /** Whether the split-check worker has nothing to do. */
  isSplitCheckIdle(): boolean;
  /** Starts this store's peer of a new region. */
  addPart(part: NewPart): void;
  /** The peer is gone and its tombstone durable: forget it. */
  peerGone(regionId: number): void;
  /**
   * Restarts the peer from its state on disk, with a snapshot half installed. This is as safe as a restart after a
   * crash, because nothing that the core holds back has been answered.
   */
  reloadPeer(regionId: number, install: SnapshotInstall): void;
}
