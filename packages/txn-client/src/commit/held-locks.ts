import type { CallOptions } from '@flotilla/client';
import { kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import { assert } from '@flotilla/runtime';
import { clusterKeyOf, packPatches } from '@flotilla/txn-format';
import type { ClientDependencies, KeptSchemaVersions } from '../client/client-dependencies.ts';
import { inKeyOrder, type KeyTable, type Slot } from '../table/key-table.ts';
import { hasPatches } from '../table/patch-buffer.ts';
import { HeartBeat } from './heart-beat.ts';
import { presumedStateOf } from './preconditions.ts';
import type { CommitPlan, RoutableMutation } from './prewriter.ts';
import { undo } from './undo.ts';

/**
 * How far a transaction has come with its locks. A stage is entered again only by `reopen`.
 *
 * - `open`: at most the keys that were locked for update have locks.
 * - `prewritten`: a commit was tried, so every written key may have a lock. A store takes a second prewrite of a key for a repetition and
 *   keeps the first value, so the caller's writes can no longer change.
 * - `givenUp`: the locks are being rolled back, or are left for others to resolve. The transaction does nothing more about them.
 */
type Stage = 'open' | 'prewritten' | 'givenUp';

/** What a transaction's patches add to its mutations. See `PatchCommit`. */
interface Patches {
  readonly schemaVersions: KeptSchemaVersions;
  seenAt(name: string): bigint | undefined;
}

/** Hears that an operator has rolled the transaction back. */
interface AbortableRun {
  noteAbort(): void;
}

const { Op } = kvrpcpb;
const noBytes = new Uint8Array(0);

/**
 * The locks that a transaction has, or may have, in the cluster.
 *
 * Invariant: all of them carry one start timestamp and one primary key. Others decide the transaction's fate by that pair, so neither
 * changes once there is a lock.
 */
export class HeldLocks {
  readonly #deps: ClientDependencies;
  readonly #table: KeyTable;
  #hasKeysForUpdate = false;
  #start: bigint;
  /** The monotonic time at which the start timestamp was asked for. */
  #startMs: number;
  /** `undefined` until the first lock or prewrite. */
  #primary: Uint8Array | undefined;
  #heartBeat: HeartBeat | undefined;
  #stage: Stage = 'open';
  /** Whether a commit has worked on the writes, so that they are fixed even at the stage `open`. */
  isSealed = false;
  readonly #run: AbortableRun;

  constructor(start: bigint, startMs: number, table: KeyTable, deps: ClientDependencies, run: AbortableRun) {
    this.#run = run;
    this.#start = start;
    this.#startMs = startMs;
    this.#table = table;
    this.#deps = deps;
  }

  get start(): bigint {
    return this.#start;
  }

  get primary(): Uint8Array | undefined {
    return this.#primary;
  }

  get isOpen(): boolean {
    return this.#stage === 'open';
  }

  /** Whether a key is locked for update. */
  get hasKeysForUpdate(): boolean {
    return this.#hasKeysForUpdate;
  }

  /** The locks that a prewrite may find of its own transaction. */
  get earlier(): CommitPlan['earlierLocks'] {
    if (!this.isOpen) return 'prewritten';
    return this.hasKeysForUpdate ? 'forUpdate' : 'none';
  }

  isLockedForUpdate(key: Uint8Array): boolean {
    return this.#table.find(keyText(key))?.lockedKey !== undefined;
  }

  /** The time to live of a lock that is made or renewed now. It counts from the start timestamp. */
  ttlMs(): number {
    const { config, runtime } = this.#deps;
    return Math.ceil(runtime.clock.monotonicMs() - this.#startMs) + config.lockTtlMs;
  }

  /** Gives a transaction without locks a new start timestamp. */
  moveStart(start: bigint, startMs: number): void {
    assert(this.#primary === undefined, 'the start timestamp moves only before the first lock', { start: this.#start });
    this.#start = start;
    this.#startMs = startMs;
  }

  /** Notes a key that is locked for update, or may be. The first is the primary key. */
  addForUpdate(key: Uint8Array): void {
    // A prewrite that did not know of the lock would leave it behind.
    assert(this.isOpen, 'keys are locked for update only before the prewrite', { stage: this.#stage });
    this.#table.list(keyText(key)).lockedKey = key;
    this.#hasKeysForUpdate = true;
    this.#primary ??= key;
  }

  /** Begins a prewrite, and returns its mutations in the order of their keys. Without a lock, the smallest key becomes the primary key. */
  beginPrewrite(
    schemaVersions: KeptSchemaVersions | undefined,
    patches: Patches | undefined,
  ): {
    primary: Uint8Array;
    mutations: RoutableMutation[];
  } {
    assert(this.#stage !== 'givenUp', 'no prewrite follows a rollback', { start: this.#start });
    const slots = inKeyOrder(this.#table.listed((slot) => slot.write ?? slot.patches ?? slot.lockedKey));
    const mutations = slots.map((slot): RoutableMutation => {
      const mutation = mutationOf(slot, schemaVersions, patches);
      return { mutation, clusterKey: clusterKeyOf(mutation.key) };
    });
    const [first] = mutations;
    assert(first !== undefined, 'a commit has something to write', { start: this.#start });
    this.#stage = 'prewritten';
    this.#primary ??= first.mutation.key;
    // After a split, the first request has to be one that its leader refuses, so that no part of the keys gets locked.
    const firstPatch = patches === undefined ? -1 : mutations.findIndex(({ mutation }) => mutation.op === Op.Patch);
    if (firstPatch > 0) mutations.unshift(...mutations.splice(firstPatch, 1));
    return { primary: this.#primary, mutations };
  }

  /** Takes back a prewrite of which it is certain that no copy has locked a key, or will lock one. */
  reopen(): void {
    assert(this.#stage === 'prewritten', 'only a prewrite is taken back', { stage: this.#stage });
    this.#stage = 'open';
    this.isSealed = true;
    if (this.hasKeysForUpdate) return;
    this.stopRenewal();
    this.#heartBeat = this.#primary = undefined;
  }

  /** The keys that are put, deleted or locked for update, in ascending order. */
  keys(): Uint8Array[] {
    const slots = this.#table.listed((slot) => slot.lockedKey ?? (slot.write && !hasPatches(slot)));
    return inKeyOrder(slots).map(({ key }) => key);
  }

  /** Renews the primary key's lock until `stopRenewal`. */
  keepAlive(): void {
    assert(this.#primary !== undefined, 'only a lock is renewed', { start: this.#start });
    this.#heartBeat ??= new HeartBeat(
      this.#start,
      this.#primary,
      this.#deps,
      () => this.ttlMs(),
      () => {
        this.stopRenewal();
        this.#run.noteAbort();
      },
    );
  }

  /** Asks whether an operator has rolled the locks back; `undefined` for a transaction that has never had one. */
  askForAbort(options: CallOptions): Promise<boolean> | undefined {
    return this.#heartBeat?.isAborted(options);
  }

  stopRenewal(): void {
    this.#heartBeat?.stop();
  }

  /** Ends a transaction of which it is certain that it has never had a lock, and will get none. */
  forget(): void {
    this.stopRenewal();
    this.#heartBeat = undefined;
    this.#stage = 'givenUp';
  }

  /** Leaves the locks as they are, because none is left, or because they may be committed. */
  abandon(): void {
    this.stopRenewal();
    this.#stage = 'givenUp';
  }

  /** Rolls the locks back in the cluster, once. `lockedKeys` are given where it is certain that no other key has a lock, or will get one. */
  async rollBack(hasConflict: boolean, lockedKeys?: readonly Uint8Array[]): Promise<void> {
    this.stopRenewal();
    const stage = this.#stage;
    const primary = this.#primary;
    this.#stage = 'givenUp';
    if (primary === undefined || stage === 'givenUp') return;
    const isPrewritten = stage === 'prewritten';
    const forUpdate = () => this.#table.listed(({ lockedKey }) => lockedKey).map(({ key }) => key);
    const keys = isPrewritten ? (lockedKeys ?? this.keys()) : forUpdate();
    await undo({ start: this.#start, primary, keys, isPrewritten, hasConflict }, this.#deps);
  }
}

function mutationOf(
  slot: Slot,
  schemaVersions: KeptSchemaVersions | undefined,
  commit: Patches | undefined,
): kvrpcpb.Mutation {
  const { key, lockedKey, name, patches, write } = slot;
  const pessimistic = lockedKey !== undefined;
  if (patches !== undefined) {
    assert(
      commit !== undefined && write === undefined,
      'the patches that are sent have no preview and follow no write',
    );
    const value = packPatches(patches.patches.map(({ encoded }) => encoded as Uint8Array));
    const indexGeneration = commit.schemaVersions.get(name);
    return kvrpcpb.Mutation.create({ op: Op.Patch, key, value, pessimistic, indexGeneration });
  }
  return kvrpcpb.Mutation.create({
    op: write === undefined ? Op.Lock : write.value === undefined ? Op.Del : Op.Put,
    key,
    value: write?.value ?? noBytes,
    pessimistic,
    indexGeneration: schemaVersions?.get(name),
    presumed: presumedStateOf(slot),
    seenAt: commit?.seenAt(name),
  });
}
