// What the page "At a glance" shows, as JSON. Times are Unix milliseconds, delays milliseconds.

/** One thing that is wrong or worth knowing. */
export interface Finding {
  /** What the finding is about, such as `storeSilent`; the manual lists the kinds. */
  readonly kind?: string;
  /** `trouble`: clients suffer or data are in danger; `warning`: they may soon; `note`: worth knowing. */
  readonly severity: 'trouble' | 'warning' | 'note';
  /** The finding, in one sentence. */
  readonly what: string;
  /** Advice for the operator; empty when there is nothing to do. */
  readonly todo: string;
  /** The command that follows the advice, if there is one. */
  readonly command?: string;
}

/** Whether the cluster is well. */
export interface Health {
  readonly isWell: boolean;
  /** The state of the cluster in one line. */
  readonly headline: string;
  /** The worst first. */
  readonly findings: readonly Finding[];
}

/** One store of the cluster. */
export interface StoreGlance {
  readonly id: number;
  readonly address: string;
  /** Each as `key=value`. */
  readonly labels?: readonly string[] | undefined;
  /** The release that its node runs, such as `0.6.0`; missing where that is not known. */
  readonly release?: string | undefined;
  /** `up`, `silent`, `leaving` or `gone`. */
  readonly state: 'up' | 'silent' | 'leaving' | 'gone';
  /** The time since a silent store was last heard of, or since another store's last heartbeat; `null` where that is not known. */
  readonly silentMs: number | null;
  readonly regions: number;
  readonly leaders: number;
  /** Bytes of keys and values in its regions, roughly. */
  readonly regionBytes: number;
  /** The capacity of the store's disk; 0 when the store does not report it. */
  readonly diskBytes: number;
  readonly diskFreeBytes: number;
  /** The writes and reads of programs in its last sample, counted as in {@link Traffic}. */
  readonly writesPerSecond: number;
  readonly readsPerSecond: number;
  readonly startedAtMs: number;
  /** Whether the store belongs to the node that serves this console. */
  readonly isHere: boolean;
}

/** The losses of whole hosts, or of whole zones, that the cluster survives now. */
export interface LocationGlance {
  /** Any so many can be lost. */
  readonly tolerates: number;
  /** How many of them have stores. */
  readonly count: number;
  /** What limits the figure, as a clause. */
  readonly reason: string;
}

/** The losses that the cluster survives now. */
export interface ToleranceGlance {
  /** Any so many nodes can be lost. */
  readonly tolerates: number;
  /** What limits the figure, as a clause. */
  readonly reason: string;
  /** The nodes that must not be lost. A scheduler that runs on its own has no store. */
  readonly mustStay: readonly { readonly name: string; readonly storeId: number | null }[];
  readonly hosts?: LocationGlance | undefined;
  /** Missing if no store has the label `zone`. */
  readonly zones?: LocationGlance | undefined;
}

/** The archive that the cluster writes. */
export interface ArchiveGlance {
  readonly url: string;
  /** For how long writes have been made that a restore might not bring back. */
  readonly lagMs: number;
  readonly keepMs: number;
  readonly isEncrypted: boolean;
  /** The latest full backup; `null` while the present changes follow none. */
  readonly fullBackupAtMs: number | null;
  /** Whether a full backup is under way. */
  readonly isBackingUp: boolean;
  /** The store whose node writes the archive. */
  readonly storeId: number;
  /** The times that can be restored, the earliest first, as far as the writer knows. */
  readonly restorable: readonly { readonly fromMs: number; readonly toMs: number }[];
}

/** The cluster version, as `flotilla status` shows it. */
export interface VersionGlance {
  readonly version: number;
  /** The release that has brought the version. */
  readonly release: string;
  /** In the middle of an upgrade, what is left of it: each node with its reason, as words that follow "held back by". */
  readonly heldBackBy: readonly string[];
}

/** The answer of `/api/glance`. */
export interface Glance {
  readonly clusterId: number;
  readonly atMs: number;
  readonly health: Health;
  readonly stores: readonly StoreGlance[];
  readonly regionCount: number;
  /** Missing while the scheduler does not answer, and for the moment in which a store comes or goes. */
  readonly tolerance?: ToleranceGlance | undefined;
  /** Missing if the cluster has none, and while the scheduler or the archive's writer does not answer. */
  readonly archive?: ArchiveGlance | undefined;
  /** Missing while the scheduler does not answer. */
  readonly version?: VersionGlance | undefined;
}

/** The answer of `/api/traffic`: the cluster's traffic of the last hour, one column of numbers for each figure. */
export interface Traffic {
  /** Seconds that a point stands for. */
  readonly intervalSeconds: number;
  /** The end of each point. */
  readonly atMs: readonly number[];
  /** The keys that programs put or delete in a second; `null` where no store has a sample, or where the samples of a lost store are missing. */
  readonly writesPerSecond: readonly (number | null)[];
  /** Their gets, and the pages of their scans and queries. */
  readonly readsPerSecond: readonly (number | null)[];
  /** The median and the 99th percentile of latency; `null` where there were no requests. */
  readonly writeP50Ms: readonly (number | null)[];
  readonly writeP99Ms: readonly (number | null)[];
  readonly readP50Ms: readonly (number | null)[];
  readonly readP99Ms: readonly (number | null)[];
}

/** The topic `reach`: whether this node reaches the scheduler, without which it cannot tell how the cluster is. */
export interface Reach {
  /** What does not answer, and what to do; absent while the scheduler answers. */
  readonly doubt?: { readonly what: string; readonly todo: string } | undefined;
}
