import type { CaseOptions } from '../case-file.ts';

/** Where the replicas of the regions are at first; the first leads. */
export interface Placement {
  readonly on?: readonly number[];
  readonly rotate?: number;
  readonly random?: number;
  readonly leaderOn?: number;
  readonly followersRotate?: number;
  readonly third?: readonly number[];
}

/** Which regions an event concerns. */
export interface EventRegions {
  readonly first?: number;
  readonly ledBy?: number;
}

/** Something that happens to the cluster, once or again and again. */
export interface SimulationEvent {
  readonly do: 'add-store' | 'remove-store' | 'kill-store' | 'read' | 'write';
  readonly atTick?: number;
  readonly everyTicks?: number;
  readonly fromTick?: number;
  readonly untilTick?: number;
  readonly times?: number;
  readonly store?: number | 'any';
  readonly regions?: EventRegions;
  readonly key?: string;
  readonly table?: number;
  readonly bytes?: number;
}

/** Requests to some of the keys, which are named by fractions of all keys. */
export interface LoadPart {
  readonly keys: 'uniform' | 'zipfian' | 'one' | 'ascending' | 'together';
  readonly from?: number;
  readonly to?: number;
  /** Its share of the load; all parts have the same unless given. */
  readonly share?: number;
}

/** A steady load. */
export interface StatedLoad {
  /** What the requests take on their leaders. Each follower takes three tenths of that. */
  readonly cores: number;
  readonly parts: readonly LoadPart[];
  /** A region with a share of the requests takes that share to this power of `cores`. Below 1, smaller rounds make a request dearer. */
  readonly exponent?: number;
  /** A store's first requests, and its first as a leader, take twice the CPU time. That ends gradually within so many ticks. */
  readonly warmUpTicks?: number;
  /** The cores that a store reports beyond its requests for a while after it has got a replica. */
  readonly copyCores?: number;
  /** That while is so many ticks longer, in which the store reports a snapshot under way. */
  readonly snapshotTicks?: number;
  /** The same counted work takes this many times the CPU time of a typical processor. `cores` stays as it is. */
  readonly slowness?: number;
  readonly fromTick?: number;
  readonly untilTick?: number;
}

/** A condition of a cluster: a figure of one store or of each, and what it may be. */
export interface Condition {
  readonly leaders?: 'each' | { readonly store: number };
  readonly peers?: 'each' | { readonly store: number };
  readonly leadersOfHot?: 'each' | { readonly store: number };
  readonly peersOfHot?: 'each' | { readonly store: number };
  readonly shareOfPeers?: 'each' | { readonly store: number };
  readonly peersInAll?: boolean;
  /** The load of the busiest store as a multiple of the mean, the number of regions, of running operators, or of hot spots. */
  readonly figure?: 'busiestStore' | 'regions' | 'operators' | 'hotSpots';
  /** The condition does not hold outside these ticks. */
  readonly fromTick?: number;
  readonly untilTick?: number;
  readonly quietForTicks?: number;
  readonly distinctLabel?: string;
  readonly atLeast?: number;
  readonly atMost?: number;
  readonly exactly?: number;
  readonly below?: number;
  readonly above?: number;
  readonly differAtMost?: number;
}

/** A whole cluster in simulated time, as it stands in its file. */
export interface SimulationFile {
  readonly name: string;
  readonly stores: number;
  readonly labels?: Readonly<Record<string, readonly string[] | Readonly<Record<string, string>>>>;
  readonly foreignData?: readonly number[];
  readonly regions: {
    readonly count: number;
    readonly sizeMiB: number;
    readonly keys: number;
    readonly placement: Placement;
  };
  /** All stores lie on one disk, which other files fill to this share. */
  readonly sharedDiskUse?: number;
  readonly load?: StatedLoad;
  readonly tables?: number;
  readonly splitAt?: { readonly sizeMiB?: number; readonly keys?: number };
  readonly events?: readonly SimulationEvent[];
  readonly options?: CaseOptions;
  readonly acceptFromTick?: number;
  readonly accept: readonly Condition[];
  readonly never?: readonly Condition[];
}
