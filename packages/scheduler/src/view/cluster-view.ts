import type { metapb } from '@flotilla/protocol';
import type { Random } from '@flotilla/runtime';
import type { OperatorStep, WantedSize } from '@flotilla/scheduler-client';
import type { PlacementSettings } from '../settings/placement-settings.ts';
import type { LoadSplit } from './load-split.ts';
import type { RegionTable } from './region-table.ts';

/** A store as decisions see it. */
export interface PlacementStats {
  readonly id: number;
  readonly state: metapb.StoreState;
  /** Seconds since its last heartbeat. */
  readonly silentSec: number;
  /** Whether the store has been silent for longer than a heartbeat may be late. */
  readonly isDisconnected: boolean;
  /** Whether the store reports itself as busy. */
  readonly isBusy: boolean;
  /** Snapshots being sent, received or applied, the largest of the three. */
  readonly snapshots: number;
  /** Its peers that lag. */
  readonly pendingPeers: number;
  readonly leaderCount: number;
  readonly regionCount: number;
  readonly leaderSizeMiB: number;
  readonly regionSizeMiB: number;
  readonly capacityMiB: number;
  readonly usedMiB: number;
  readonly availableMiB: number;
  /** How far `availableMiB` may be off by now, since other programs write to the disk too. */
  readonly spaceSwingMiB?: number;
  /** Equal for stores that share a disk. */
  readonly diskId?: string | undefined;
  /** The store's share of leaders relative to a store of weight 1. */
  readonly leaderWeight: number;
  readonly regionWeight: number;
  /** Whether its syncs are about as fast as the best store's; unset while that is being measured. */
  readonly isFastest?: boolean | undefined;
  /** In lower case, keys and values. */
  readonly labels: ReadonlyMap<string, string>;
  readonly namespace: string;
  /** Whether the store can merge regions. */
  readonly canMerge: boolean;
  /** Set where the store is to hold every region, as a member of etcd does. The replicas of a `learner` get no vote. */
  readonly rosterRole?: 'voter' | 'learner' | undefined;
}

/** The changes that running operators have yet to make to a store. */
export interface Influence {
  readonly leaderCount: number;
  readonly leaderSizeMiB: number;
  readonly regionCount: number;
  readonly regionSizeMiB: number;
  /** Replicas on their way to it. */
  readonly arriving: number;
}

/** The kind of an operator. Each kind has its own limit. */
export type OperatorKind = 'leader' | 'region' | 'replica' | 'balance' | 'hot-region' | 'merge' | 'admin';

/** The view that checkers and schedulers have of the running operators. */
export interface OperatorsUnderWay {
  has(regionId: number): boolean;
  count(kind: OperatorKind): number;
  /** The unfinished steps of a region's operator. */
  unfinishedSteps(regionId: number): readonly OperatorStep[];
  influenceOn(storeId: number): Influence;
  /** Whether a store has got all the replicas that it may get for now. */
  isLimitSpent(storeId: number): boolean;
}

/** Traffic of one region, in bytes a second. */
export interface RegionTraffic {
  readonly read: number;
  readonly write: number;
}

/** Which regions are hot. */
export interface HeatView {
  isHot(regionId: number): boolean;
  trafficOf(regionId: number): RegionTraffic;
  /** Ids of the hot regions. */
  hotRegions(): Iterable<number>;
}

/** The CPU time that stores and replicas have used lately, in cores. */
export interface LoadView {
  /** Whether some store has been busy for the load window. A shorter burst moves nothing. */
  readonly isLasting: boolean;
  /** Whether the load is lasting, or was so lately that it may only pause. */
  readonly isLastingOrPaused: boolean;
  /** Whether a region was moved or split for its load within the load window. */
  readonly isInMotion: boolean;
  /** Whether a store's latest report shows it busy. The other stats are means, which outlast a load. */
  isBusyNow(storeId: number): boolean;
  /** The cores of a store that belong to none of the regions below; `undefined` until the store has reported. */
  baseOf(storeId: number): number | undefined;
  /** The regions with a noticeable load. */
  regionIds(): Iterable<number>;
  /** The cores that a replica uses on a store, or would use there, as leader or as follower. */
  coresOf(regionId: number, storeId: number, isLeader: boolean): number;
  /** Whether a replica has had its role on a store for long enough to be judged. Its first seconds are dearer than the later ones. */
  isSettled(regionId: number, storeId: number, isLeader: boolean): boolean;
  /** Whether a replica has come to a store only lately, from one where it had a load. */
  isNew(regionId: number, storeId: number): boolean;
  /** Whether the region has had its range for too short a time to tell where its load halves. */
  isSampling(region: metapb.Region): boolean;
  /** Where a split would halve the region's load, or why nowhere; `undefined` while there are too few samples. */
  splitOf(region: metapb.Region): LoadSplit | undefined;
  /** If the splits between some adjacent regions cost more than they spread: the position of the region behind the dearest boundary. */
  unpaidBoundaryOf?(parts: readonly metapb.Region[]): number | undefined;
  /** Whether the region has had too much load in the last minutes to merge. */
  isWarm(regionId: number): boolean;
}

/**
 * Everything that a decision is made from. Checkers and schedulers read it and nothing else, so that a test, a replayed case and a
 * dry run can state a cluster of their own.
 */
export interface ClusterView {
  readonly settings: PlacementSettings;
  readonly random: Random;
  /** By id, rising. */
  readonly stores: ReadonlyMap<number, PlacementStats>;
  readonly regions: RegionTable;
  /** The traffic in bytes, by which hot regions are balanced where `load` is unset. */
  readonly heat: HeatView;
  /** Unset if `balanceByLoad` is off, or a store has reported no load. */
  readonly load?: LoadView | undefined;
  readonly operators: OperatorsUnderWay;
  /** Whether an evict-leader or grant-leader scheduler exists for the store. */
  isPaused(storeId: number): boolean;
  /** Whether the store is clearly slower than the others, and a performance-leader scheduler exists. */
  isSlow(storeId: number): boolean;
  /** Where the replicas of a region belong. */
  namespaceOf(region: metapb.Region): string;
  /** Whether too little time has passed since a split of the region, or since the start, for it to merge. */
  isSplitRecent(regionId: number): boolean;
  /** Whether the region's last split was made for its load, by this leader of the scheduler. */
  isSplitForLoad?(regionId: number): boolean;
  /** How large a region should be. In a view without this, no region grows. */
  wantedSizeOf?(region: metapb.Region): WantedSize;
  /** Whether a person's order for the region stands: replicas are then neither added nor removed for their number. */
  isHeld(regionId: number): boolean;
}
