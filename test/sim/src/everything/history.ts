// What the callers of a seed did and saw. Times are true ones, whatever the clocks of nodes and clients show.
import type { ConditionModel } from './conditions.ts';
import type { CollectionName, Item, Place, Query, Shown } from './query.ts';

/** A point in true time. Moments within one millisecond differ in their `order`. */
export interface Moment {
  readonly order: number;
  readonly ms: number;
}

/** The end of a call that may still take effect. */
export const never: Moment = { order: Number.POSITIVE_INFINITY, ms: Number.POSITIVE_INFINITY };

/** A read with its answer. */
export interface Read {
  readonly query: Query;
  readonly answer: readonly Shown[] | number;
  /** How many writes its transaction had made before. */
  readonly afterWrites: number;
  /** Whether the answer still has to hold when the run commits. */
  readonly holdsAtCommit: boolean;
}

/** The least and the greatest sum that an increment may leave. */
export interface Bounds {
  readonly min?: number | undefined;
  readonly max?: number | undefined;
}

/** The checker's own rule for bounds. */
export function allowsSum(sum: number, { max = sum, min = sum }: Bounds = {}): boolean {
  return sum >= min && sum <= max;
}

/** A write to one entry. An increment adds a number that no other write adds. A write with `isPatch` neither conflicts nor shows what it replaces. */
export type Write =
  | {
      readonly type: 'put';
      readonly place: Place | undefined;
      readonly value: Item;
      readonly ttlMs?: number | 'kept' | undefined;
      readonly isPatch?: true;
    }
  | {
      readonly type: 'increment';
      readonly place: Place;
      readonly by: number;
      readonly sum?: number;
      readonly bounds?: Bounds;
      readonly isPatch?: true;
    }
  | { readonly type: 'delete' | 'touch'; readonly place: Place }
  | {
      readonly type: 'clear';
      readonly place: Place;
      readonly end: Place;
      readonly condition?: ConditionModel | undefined;
    };

/** What a call did in one go. The closure of a transaction makes a run each time that it is called, and only the last run may commit. */
export class Run {
  readonly reads: Read[] = [];
  readonly writes: Write[] = [];
  /** The ids of the jobs that the run adds. */
  readonly jobs: string[] = [];
  /** The version that the call has given. */
  version: string | undefined;
  /** The snapshot has no write that began after this moment; the end of the call unless given. */
  takenBy: Moment | undefined;

  read(query: Query, answer: Read['answer'], holdsAtCommit = false): void {
    this.reads.push({ query, answer, holdsAtCommit, afterWrites: this.writes.length });
  }
}

/** The state that a call's reads are promised. */
export type View =
  /** The latest state of a single key. */
  | { readonly type: 'key' }
  | { readonly type: 'snapshot' }
  /** A snapshot that has the client's writes to what is read, or with `hasAllOwnWrites` to any key. */
  | { readonly type: 'nearby'; readonly maxStaleMs: number; readonly hasAllOwnWrites?: boolean }
  /** A snapshot of some moment between two times. A restored one is read when any of its entries may have expired. */
  | { readonly type: 'past'; readonly fromMs: number; readonly toMs: number; readonly isRestored?: boolean };

/** What a call may have to wait for. `calm` is the absence of faults, and `routes` that of splits, merges and moves. */
export type Need = 'calm' | 'routes' | 'scheduler' | 'leaders' | 'aside';

/** A call of any kind. */
export interface Call {
  readonly client: string;
  readonly kind: string;
  readonly view: View;
  readonly needs: readonly Need[];
  /** The entries or whole collections that the call uses. */
  readonly footprint: readonly (Place | CollectionName | 'queue')[];
  /** Whether other calls within the footprint may have to wait for this one. */
  readonly takesLocks: boolean;
  readonly began: Moment;
  readonly runs: Run[];
  ended: Moment;
  outcome: 'ok' | 'failed' | 'unknown';
  error?: { readonly code: string; readonly message: string };
}

/** What a watch has given. `cursor` marks the end of an item of `changes`. */
export interface Report {
  readonly at: Moment;
  readonly type: 'put' | 'delete' | 'expire' | 'current' | 'reset' | 'cursor';
  readonly place: Place | undefined;
  readonly value: Shown['value'];
  readonly previous: Shown['value'];
  readonly version: string;
}

/** One call of `watch` or `changes`. */
export interface Watch {
  readonly client: string;
  /** In the order of their places. */
  readonly ranges: readonly (Query & { readonly type: 'range' })[];
  /** Without a version to go on from, the watch begins with the present entries. */
  readonly after: string | undefined;
  readonly hasPrevious: boolean;
  readonly began: Moment;
  readonly reports: Report[];
}

/** A call of a worker's handler. */
export interface JobStart {
  readonly id: string;
  readonly at: Moment;
}

/** A time in which calls with a need may wait. It includes the time that the cluster gets for its recovery. */
export interface Outage {
  readonly need: Need;
  readonly fromMs: number;
  toMs: number;
}

/** Everything that the checker judges. */
export class History {
  readonly calls: Call[] = [];
  readonly watches: Watch[] = [];
  readonly jobStarts: JobStart[] = [];
  readonly outages: Outage[] = [];
  /** Every change of the three collections, as a watch has read it from the database afterwards. */
  readonly changes: Report[] = [];
  /** What was wrong at first sight. */
  readonly complaints: string[] = [];
  readonly nowMs: () => number;
  readonly #timesMs: number[] = [];

  constructor(nowMs: () => number) {
    this.nowMs = nowMs;
  }

  now(): Moment {
    const ms = this.nowMs();
    return { order: this.#timesMs.push(ms), ms };
  }

  /** A moment that lies after all moments before a time, and before all others. */
  momentAt(ms: number): Moment {
    return { order: countBefore(this.#timesMs, (timeMs) => timeMs < ms) + 0.5, ms };
  }

  /** Notes that a need is not met from now on. The result notes the end, and takes the time for the recovery. */
  beginOutage(need: Need): (recoveryMs: number) => void {
    const outage = { need, fromMs: this.nowMs(), toMs: Number.POSITIVE_INFINITY };
    this.outages.push(outage);
    return (recoveryMs) => {
      outage.toMs = this.nowMs() + recoveryMs;
    };
  }
}

/** How many items at the beginning of a list pass a test, which all later items fail. */
export function countBefore<Value>(items: readonly Value[], isBefore: (item: Value) => boolean): number {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(items[middle] as Value)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** A call in words. */
export function describeCall({ began, client, ended, error, kind, outcome, view }: Call): string {
  const end = ended === never ? 'never' : `${ended.ms.toFixed(1)} ms`;
  const bound = view.type === 'nearby' ? ` with maxStaleMs ${view.maxStaleMs}` : '';
  return `the ${kind}${bound} of ${client} (${began.ms.toFixed(1)} to ${end}, ${error?.code ?? outcome})`;
}
