// What the pages "Regions" and "Why" show, as JSON. Times are Unix milliseconds.

/**
 * The state of a replica: `leader`, `voter`, `learner`; `lagging`, when it is behind its leader; `missing`, when its leader has not heard
 * of it for a while.
 */
export type ReplicaState = 'leader' | 'voter' | 'learner' | 'lagging' | 'missing';

/** A region in the matrix of stores and regions. */
export interface RegionRow {
  readonly id: number;
  /** The region's key range as a short, readable label. */
  readonly keys: string;
  /** The state of each replica, by store id. */
  readonly replicas: Readonly<Record<string, ReplicaState>>;
  /** The approximate size of keys and values. */
  readonly bytes: number;
  /** Stored records written and read a second, by its leader's last report. Locks, versions and the rows of indexes count too. */
  readonly writesPerSecond: number;
  readonly readsPerSecond: number;
  /** The scheduler's current work on the region; empty when there is none. */
  readonly work: string;
}

/** The answer of `/api/regions`; over `/api/live` the first event has all regions, and the others what has changed. */
export interface Regions {
  /** The region ids in key order; left out of an event when the order is unchanged. */
  readonly order?: readonly number[];
  /** The ids of the stores that have replicas; left out of an event when they are unchanged. */
  readonly stores?: readonly number[];
  /** The ids of the stores that do not answer this node; left out of an event when they are unchanged. */
  readonly silentStores?: readonly number[];
  readonly rows: readonly RegionRow[];
}

/** The answer of `/api/regions/search?text=…`. */
export interface RegionSearch {
  /** What the text was taken for, such as `the key hot-cart of carts`, each with its regions in key order. */
  readonly matches: readonly { readonly what: string; readonly regionIds: readonly number[] }[];
  /** Whether no key and no collection was found, so that the one match says where raw keys like the text would lie. */
  readonly isGuess: boolean;
  /** Whether all places could be looked at in time. */
  readonly isComplete: boolean;
}

/** A step of an operator. */
export interface StepView {
  readonly what: string;
  readonly isDone: boolean;
}

/** A change of one region that the scheduler is making, or has made. */
export interface OperatorView {
  readonly id: number;
  readonly regionId: number;
  /** The origin of the operator: `admin`, `replica`, or the name of a scheduler. */
  readonly kind: string;
  /** The checker or scheduler that wanted it, and why; both are empty if the scheduler does not tell. */
  readonly source: string;
  readonly purpose: string;
  /** `unknown`: it was running when the scheduler last told of it. */
  readonly state: 'running' | 'done' | 'timed out' | 'cancelled' | 'replaced' | 'unknown';
  /** Why the operator ended unfinished; empty otherwise. */
  readonly reason: string;
  /** When it began, as Unix time in milliseconds; absent if the scheduler does not tell. */
  readonly beganAtMs?: number | undefined;
  /** How long it has taken. */
  readonly ageMs: number;
  readonly steps: readonly StepView[];
}

/** The verdict of one checker or scheduler on a region. */
export interface ConsiderationView {
  readonly by: string;
  /** The action that would be taken now; empty for none. */
  readonly decision: string;
  readonly notes: readonly string[];
}

/** The answer of `/api/region:NUMBER`. */
export interface RegionDetail {
  readonly row: RegionRow;
  /** The bounds as the cluster has them, in hexadecimal digits; empty: open. */
  readonly startKey: string;
  readonly endKey: string;
  /** Rises with splits and merges. */
  readonly version: number;
  /** Rises with changes of its replicas. */
  readonly memberVersion: number;
  readonly term: number;
  readonly keyCount: number;
  /** The latest events of the region. */
  readonly history: readonly string[];
  /** The reasons for the region's placement. */
  readonly considerations: readonly ConsiderationView[];
}

/** The key range of a row of the heat map: one region, or several idle neighbours. */
export interface HeatRowHeading {
  readonly keys: string;
  /** The first of its regions. */
  readonly regionId: number;
  readonly regionCount: number;
}

/** One row of the heat map. */
export interface HeatRow extends HeatRowHeading {
  /** Keys a second in each minute. */
  readonly writes: readonly number[];
  readonly reads: readonly number[];
}

/** The answer of `/api/heat`: how busy each part of the key space was, minute by minute. */
export interface Heat {
  /** The beginning of each minute. */
  readonly atMs: readonly number[];
  /** In key order. */
  readonly rows: readonly HeatRow[];
}

/** A minute of the heat map: keys a second, one number for each row. */
export interface HeatColumn {
  readonly atMs: number;
  readonly writes: readonly number[];
  readonly reads: readonly number[];
}

/** The event that `/api/live` sends after a whole heat map while its rows stay the same: the minutes that are new or have changed. */
export interface HeatChange {
  /** Earlier minutes are not shown any more. */
  readonly firstAtMs: number;
  readonly latest: readonly HeatColumn[];
}

/** One of the schedulers that look for regions to move. */
export interface SchedulerView {
  readonly name: string;
  readonly isPaused: boolean;
  readonly runs: number;
  /** The time since its last run. */
  readonly idleMs: number;
  /** Its recent results, the latest first. */
  readonly results: readonly string[];
}

/** The answer of `/api/decisions`. */
export interface Decisions {
  /** The running operators, then the most recently finished ones. */
  readonly operators: readonly OperatorView[];
  readonly schedulers: readonly SchedulerView[];
  /**
   * When the scheduler's leader began to lead, as Unix time in milliseconds; absent if it does not tell. Of earlier operators, only those
   * are listed that this console has seen.
   */
  readonly ledSinceMs?: number | undefined;
}

/** A setting of placement. */
export interface SettingView {
  readonly name: string;
  readonly value: string;
  readonly defaultValue: string;
  readonly what: string;
}

/** The answer of `/api/settings`. */
export interface Settings {
  readonly settings: readonly SettingView[];
}

/** The answer of `POST /api/settings/preview`: the moves that the change would cause. Nothing is changed. */
export interface SettingPreview {
  readonly moves: readonly string[];
  /** The command that makes this change, quoted for a shell. */
  readonly command: string;
  /** Whether there would be more moves than are listed. */
  readonly hasMore: boolean;
}
