// What the page "Coordination" shows, as JSON. Times are Unix milliseconds; versions and tokens are texts, as they may be too large for
// a number.

/** A holder of a lock, or a waiter for it. */
export interface PlaceView {
  /** The owner's name, shortened; empty when the owner gave none. */
  readonly owner: string;
  /** The name of a candidate's program, where `owner` is its value for observers; absent if it has none. */
  readonly program?: string | undefined;
  /** Whether other shared holders may hold the lock at the same time. */
  readonly isShared: boolean;
  /** The fencing token, which grows from holder to holder. */
  readonly token: string;
  /** When the owner joined the queue, by the owner's clock; `null` when unknown. */
  readonly sinceMs: number | null;
}

/** A lock, an election or a semaphore with its holders and waiters. */
export interface LineView {
  readonly name: string;
  readonly kind: 'lock' | 'election' | 'semaphore';
  readonly holders: readonly PlaceView[];
  /** The waiters, in the order in which they will be served. */
  readonly waiting: readonly PlaceView[];
}

/** An instance of a service. */
export interface InstanceView {
  readonly id: string;
  readonly address: string;
  readonly health: string;
  readonly isDraining: boolean;
  readonly metadata: Readonly<Record<string, string>>;
  readonly registeredAtMs: number;
}

/** A service with its instances. */
export interface ServiceView {
  readonly name: string;
  readonly instances: readonly InstanceView[];
}

/** A value of configuration. */
export interface ConfigEntryView {
  readonly key: string;
  /** Empty if it is encrypted. */
  readonly value: string;
  readonly version: string;
  readonly updatedAtMs: number;
  readonly author: string;
  readonly isEncrypted: boolean;
  /** Whether `value` is only the beginning of the value. */
  readonly isShortened: boolean;
}

/** The answer of `/api/config/entries?search=…&page=…`. */
export interface ConfigEntries {
  readonly entries: readonly ConfigEntryView[];
  /** Counted from 1. */
  readonly page: number;
  readonly pageCount: number;
  /** The numbers of the keys that contain `search`, and of all keys. */
  readonly matchCount: number;
  readonly count: number;
  /** Whether the sender may change some of these values, or add one. */
  readonly isEditable: boolean;
}

/** The answer of `/api/config/value?key=…`. */
export interface ConfigDetail {
  /** The whole value; `null` if the key has none. */
  readonly entry: ConfigEntryView | null;
  readonly isEditable: boolean;
}

/** The answer of `POST /api/config/set` and `POST /api/config/rollback`. */
export interface ConfigWritten {
  readonly version: string;
}

/** A lease: the keys attached to it are deleted when it is not renewed. */
export interface LeaseView {
  /** In hexadecimal digits, as etcd's tools write it. */
  readonly id: string;
  readonly ttlMs: number;
  readonly remainingMs: number;
  readonly sinceMs: number | null;
  readonly keys: readonly string[];
}

/** The answer of `/api/coordination`. Each list is cut to a length that a person can look through. */
export interface Coordination {
  readonly lines: readonly LineView[];
  /** Whether there are too many holders and waiters to list, so that the latest are left out. */
  readonly hasMorePlaces: boolean;
  readonly services: readonly ServiceView[];
  readonly config: readonly ConfigEntryView[];
  readonly leases: readonly LeaseView[];
  /** The numbers of all services, configuration values and leases, listed or not. */
  readonly serviceCount: number;
  readonly configCount: number;
  readonly leaseCount: number;
}

/** A version in the answer of `/api/config/history?key=…`. */
export interface ConfigVersionView {
  readonly version: string;
  readonly type: 'create' | 'update' | 'delete';
  readonly atMs: number;
  readonly author: string;
  readonly comment: string;
  readonly isEncrypted: boolean;
  /** The line diff against the previous version, with all unchanged lines; empty for an encrypted version. */
  readonly changes: readonly { readonly type: 'same' | 'removed' | 'added'; readonly line: string }[];
}

/** The answer of `/api/config/history?key=…`, the latest version first. */
export interface ConfigHistory {
  /** Whether the sender may change the value. */
  readonly isEditable: boolean;
  readonly key: string;
  readonly versions: readonly ConfigVersionView[];
  /** Whether more versions are kept than are listed. */
  readonly hasOlder: boolean;
}

/** The answer of `/api/config/deleted?search=…`: the keys that have a history, but no value. */
export interface DeletedConfig {
  /** The first 200 of those that contain the text. */
  readonly keys: readonly string[];
  readonly matchCount: number;
}
