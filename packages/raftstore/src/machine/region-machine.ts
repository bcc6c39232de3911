import type { Runtime } from '@flotilla/runtime';

/**
 * A region whose keys belong to a replicated state machine: they change by calls of the machine alone, which are
 * in the region's log, and the machine's state is part of the region's data and so of its snapshots.
 *
 * All stores of a cluster run the same kinds: a store that lacks one stops at the first call of it that it has to apply.
 */
export interface RegionMachineKind {
  /** In logs and errors. */
  readonly name: string;
  /**
   * The keys of the machine, `start` up to but without `end`; an empty `end` is the end of the key space. Both are boundaries
   * that regions are split at wherever one spans them; the region between them has the machine, and is never split.
   */
  readonly range: { readonly start: Uint8Array; readonly end: Uint8Array };
  /** Whether a logged call deletes data, or prepares for that, and so is taken while disks are full. Must not throw. */
  freesSpace?(payload: Uint8Array): boolean;
  /** Whether the leader's machine sees each call before it is logged, in `prepare`. */
  readonly preparesCalls?: boolean;
  /** Makes the machine of a replica; `load` follows. */
  create(host: RegionMachineHost): RegionMachine;
}

/**
 * Any number of kinds, which are known by their keys. The region of each is split off at its first call. Until then its keys are raw keys,
 * so that a restore can write them. Afterwards they can still be read as such, so that an archive can copy them.
 */
export interface RegionMachineFamily {
  /** The kind whose range has the key, if any. Different kinds have different names. Is asked for every key that is written, and must not throw. */
  kindOf(key: Uint8Array): RegionMachineKind | undefined;
}

/** The machines that a store runs. */
export type RegionMachineList = readonly (RegionMachineKind | RegionMachineFamily)[];

/** The keys of the machine's range. */
export interface MachineReader {
  /** The value after all that this replica's calls have put into their batches, also the call under way. */
  getSync(key: Uint8Array): Uint8Array | undefined;
  /** Pairs in key order from `start`, in non-empty arrays; as of the first one, and without what was applied since the last `written`. */
  iterate(range: {
    readonly start: Uint8Array;
    readonly end?: Uint8Array | undefined;
  }): AsyncIterable<readonly { readonly key: Uint8Array; readonly value: Uint8Array }[]>;
}

/** The batch for an entry's changes, limited to the machine's range. It keeps the bytes, is written together with the applied index, and is synced. */
export interface MachineBatch {
  put(key: Uint8Array, value: Uint8Array): void;
  delete(key: Uint8Array): void;
}

/**
 * Bytes that one replica keeps for itself, so that its next load is quicker. They are not replicated, and may be lost at any time.
 *
 * Invariant: when they are read, the records are those that the database had at the call of `write`, changed by later calls alone.
 */
export interface MachineCache {
  read(): Promise<Uint8Array | undefined>;
  /** Replaces the bytes, one call at a time. Never rejects. */
  write(pieces: readonly Uint8Array[]): Promise<void>;
}

/** A small object of JSON that one replica keeps across restarts. It is not replicated, and may be lost or out of date. No call rejects. */
export interface MachineNotes {
  read(): Promise<Readonly<Record<string, unknown>> | undefined>;
  /** Replaces the object, one call at a time. */
  write(notes: object): Promise<void>;
}

/** The services of the store that a replica's machine may use. */
export interface RegionMachineHost {
  readonly regionId: number;
  readonly reader: MachineReader;
  /** Absent where the database is in memory. */
  readonly cache?: MachineCache | undefined;
  /** Absent where the database is in memory. */
  readonly notes?: MachineNotes | undefined;
  /** For what a leader does on its own, such as ending leases; what is applied never depends on it. */
  readonly runtime: Runtime;
  /**
   * Proposes a call on the machine's own behalf. Resolves with the answer, or `undefined` if the call was refused or
   * its outcome is unknown.
   */
  propose(payload: Uint8Array): Promise<Uint8Array | undefined>;
}

/** Held by a replica that leads its region and has applied everything of earlier terms. */
export interface MachineLeadership {
  readonly term: number;
  /** The latest `note` of each other member, by its store; `undefined` for a member that has sent none lately. */
  memberNotes?(): ReadonlyMap<number, Uint8Array | undefined>;
}

/** What is logged in the place of a call, or the answer to a call that is not logged. */
export type PreparedCall = { readonly logged: Uint8Array } | { readonly answer: Uint8Array };

/**
 * One replica's state machine. Called on the store's thread only, never while another call of it is under way, but for `load`
 * and subscriptions, which wait.
 *
 * Payloads come from clients: every method answers a malformed payload too. An error that `read`, `prepare` or `subscribe` throws
 * fails the caller. One that another method throws is a defect, and stops the store.
 */
export interface RegionMachine {
  /**
   * Reads the state from the database, once, before anything else but `close`. A snapshot that replaces the data closes the
   * machine first, and another one loads what it brought.
   */
  load(): Promise<void>;
  /** For a kind that `preparesCalls`. It may add what only the leader decides, such as the time. The machine's own proposals pass it too. */
  prepare?(payload: Uint8Array, leadership: MachineLeadership): PreparedCall;
  /** What this replica tells the other members of itself, every few ticks. */
  readonly note?: Uint8Array;
  /** How well a replica with this note could lead. A leader hands over to a member with a higher number, and refuses to do so to one with a lower. */
  fitnessOf?(note: Uint8Array): number;
  /**
   * Applies a logged call and returns its answer. Calls of one entry share its index.
   *
   * Invariant: state, batch and answer depend on earlier calls and this one alone, on every replica alike; and the state is
   * what the database tells: a call that adds nothing to the batch may be applied again after a crash.
   */
  apply(payload: Uint8Array, index: number, batch: MachineBatch): Uint8Array;
  /**
   * Does what `apply` does, and is called in its place. It yields after every few milliseconds of work, and the store's thread serves others
   * then. No call is applied between two steps, but reads, ticks and subscriptions come, and must see no half of a change.
   */
  applyInSteps?(payload: Uint8Array, index: number, batch: MachineBatch): Generator<void, Uint8Array, void>;
  /**
   * Whether a call has written records that the in-memory state does not reflect. A new machine then loads them before
   * the next entry. Later calls of the same entry still reach this machine, which must refuse them.
   */
  readonly isReplaced?: boolean;
  /** Everything applied so far is in the database. */
  written(): void;
  /** Answers a call that only reads, when the replica is as fresh as the caller asked for. */
  read(payload: Uint8Array, leadership: MachineLeadership | undefined): Uint8Array;
  /** Some time has passed, about a base tick; `undefined` while the replica does not lead. */
  tick(leadership: MachineLeadership | undefined): void;
  /** Does now what the next ticks of a leader would begin, and resolves when that is done. The signal ends the waiting. */
  catchUp?(leadership: MachineLeadership, signal: AbortSignal): Promise<void>;
  /** Does a leader's last work before its store stops, or returns `undefined` if there is none. The signal ends the waiting, and calls the stop off. */
  beforeStop?(leadership: MachineLeadership, signal: AbortSignal): Promise<void> | undefined;
  /** Follows the machine from now on, or from the point of its history that the payload names. */
  subscribe(payload: Uint8Array): MachineSubscription;
  /** The replica goes, its data are about to be replaced, or its store ends: subscriptions end. Nothing follows. */
  close(): void;
}

/** A subscriber's view of a machine. Nothing is queued for the subscriber; the machine keeps what has not been read yet. */
export interface MachineSubscription {
  /** Set if the pieces are of data that the replica has already. The subscription then goes on although the replica has lost its leader. */
  readonly needsNoLeader?: boolean | undefined;
  /** The next piece, once there is one; `undefined` when the subscription has ended, and never after that. Only one call at a time. */
  next(): Promise<Uint8Array | undefined>;
  close(): void;
}
