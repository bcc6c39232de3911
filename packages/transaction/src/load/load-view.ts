// The load of a whole cluster, as `flotilla top --json` and the console's `/api/top` give it. Fields are only ever added.

/** What the tables of collections and of clients can be sorted by. */
export type LoadOrder = 'time' | 'calls' | 'bytes';

/** The load of a collection or of a client. */
export interface LoadStats {
  /** The calls that were served in the seconds of the view. */
  readonly calls: number;
  readonly readsPerSecond: number;
  readonly writesPerSecond: number;
  readonly refusedPerSecond: number;
  readonly bytesInPerSecond: number;
  readonly bytesOutPerSecond: number;
  /** The rows that queries have examined at the stores, and those of them that came from the column cache. */
  readonly examinedRowsPerSecond: number;
  readonly cachedRowsPerSecond: number;
  /** From a call's arrival at its store to its answer; `null` if none was served. */
  readonly meanMs: number | null;
  /** The part of all calls' time, from 0 to 1. */
  readonly timeShare: number;
}

/** A collection, an index, a queue, or another space of keys. */
export interface SpaceView {
  /** `collection`, `index`, `queue`, `raw`, `transactional`, `coordination`, `etcd`, `upkeep`, `other` or `hidden`. */
  readonly kind: string;
  /** The name of the collection or the queue as it is stored; empty for the other kinds. */
  readonly name: string;
  /** The name of an index, or its number if the name could not be read. */
  readonly index?: string;
  /** All of that as readable text. */
  readonly label: string;
}

/** A client with its load. Its texts are free of control characters. */
export interface ClientView extends LoadStats {
  readonly label: string;
  readonly name: string;
  readonly host: string;
  readonly pid: number;
  readonly user: string;
  /** The labels of the spaces that it calls most. */
  readonly mostlyIn: readonly string[];
}

/** A busy key. Its rates are estimates. */
export interface KeyView {
  /** The label of its space. */
  readonly collection: string;
  readonly key: string;
  readonly readsPerSecond: number;
  readonly writesPerSecond: number;
}

/** A call for which its store has taken long. */
export interface SlowCallView {
  /** When it ended, as Unix time. */
  readonly atMs: number;
  readonly timeMs: number;
  /** The part of that time for which it has waited for admission. */
  readonly waitedMs: number;
  readonly call: string;
  /** The label of its first key's space. */
  readonly collection: string;
  /** Its first key, or the start of its range. */
  readonly key: string;
  readonly client: string;
  readonly storeId: number;
}

/** A store whose calls the view lacks. */
export interface MissingStore {
  readonly storeId: number;
  readonly address: string;
  /** It has not answered, or its release keeps no accounts. */
  readonly cause: 'silent';
  /** A sentence without its full stop. */
  readonly what: string;
}

/** The load of all stores in the last seconds. Each list has its heaviest or latest row first. */
export interface LoadView {
  readonly atMs: number;
  readonly seconds: number;
  /** The stores that have told their load. */
  readonly stores: number;
  readonly missingStores: readonly MissingStore[];
  readonly total: LoadStats;
  readonly collections: readonly (SpaceView & LoadStats)[];
  readonly clients: readonly ClientView[];
  readonly keys: readonly KeyView[];
  readonly slowCalls: readonly SlowCallView[];
}
