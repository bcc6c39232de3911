import { type ByteMap, createByteMap } from './byte-map.ts';
import { EngineError, type EngineErrorCode } from './engine-error.ts';
import { DamageList } from './integrity/damage-list.ts';
import { OperationBatch } from './write-batch.ts';

/** A sorted map of one database's pairs. */
export type PairTree = ByteMap<Uint8Array>;

/** The faults that a test can give a simulated disk. Each hook is asked on every operation; an answer makes it fail so. */
export interface MemoryDiskFaults {
  /** Before a batch reaches the disk. After a failure nothing of the batch is there, and the engine takes no more writes. */
  readonly write?: (() => EngineErrorCode | undefined) | undefined;
  /** Before some pairs are read; it may only wait. */
  readonly read?: (() => Promise<void>) | undefined;
  /**
   * Whether the key lies in a table that cannot be opened now, as when the process has no free descriptor. Only `SimulatedEngine` asks. A
   * read of the key fails, and an iterator steps over the key and notes that in its status.
   */
  readonly isUnreadable?: ((key: Uint8Array) => boolean) | undefined;
  /** Before a sync; it may also wait, as a slow disk does. */
  readonly sync?: (() => Promise<EngineErrorCode | undefined> | EngineErrorCode | undefined) | undefined;
}

/** The step that a disk is about to take, or has just taken, when its watch hears of it. */
export type MemoryDiskStep = 'write' | 'written' | 'sync' | 'synced';

/** A log file that the database has left behind with un-synced batches in it. */
interface OlderLog {
  /** What was durable when the file was left. */
  readonly before: PairTree;
  readonly unsynced: OperationBatch[];
  /** The batches of the current log file that have been synced since. */
  readonly syncedSince: OperationBatch[];
}

/**
 * A simulated disk that holds one database. Writes go to a log file in order; a sync makes every write in that file durable; `crash`
 * drops the ones that were not. After `switchLog` there are two log files, as in LevelDB, and a sync covers only the newer one.
 * The disk outlives the engines opened over it, one at a time.
 */
export class MemoryDisk {
  faults: MemoryDiskFaults;
  /** The ranges that are recorded as damaged. A change is durable at once. */
  readonly damage: DamageList = new DamageList();
  /** Called for each step of an open engine; it may crash the disk, and then the step fails. */
  watch: ((step: MemoryDiskStep) => void) | undefined;
  #current: PairTree = createByteMap();
  #durable: PairTree = createByteMap();
  #unsynced: OperationBatch[] = [];
  #olderLog: OlderLog | undefined;
  #writes = 0;
  #generation = 0;
  #isOpen = false;

  constructor(faults: MemoryDiskFaults = {}) {
    this.faults = faults;
  }

  /** Batches that a crash now would lose. */
  get unsyncedCount(): number {
    return this.#unsynced.length + (this.#olderLog?.unsynced.length ?? 0);
  }

  /** The value of a key after a power cut now that takes everything that is not synced. */
  durable(key: Uint8Array): Uint8Array | undefined {
    return this.#durable.get(key);
  }

  /** The values of some keys after each power cut that is possible now: one for each number of un-synced batches kept. */
  possibleCrashes(keys: readonly Uint8Array[]): (Uint8Array | undefined)[][] {
    return Array.from({ length: this.unsyncedCount + 1 }, (_, keep) => {
      const tree = this.#afterCrash(keep);
      return keys.map((key) => tree.get(key));
    });
  }

  /**
   * Ends as a power cut does: `keep` of the un-synced batches survive, and the open engine is dead. Each log file keeps its first
   * batches, and the newer file is served first, so that later writes may survive earlier ones.
   */
  crash(keep = 0): void {
    this.#durable = this.#afterCrash(keep);
    this.#unsynced = [];
    this.#olderLog = undefined;
    this.#current = this.#durable.clone();
    this.#generation += 1;
    this.#isOpen = false;
  }

  /** The disk's contents after a power cut now, for {@link restore}. */
  durableImage(): PairTree {
    return this.#durable.clone();
  }

  /** Puts an earlier image in the place of all there is, as a log file does that lost its end. The disk must not be in use. */
  restore(image: PairTree): void {
    if (this.#isOpen) throw new EngineError('engineLocked', 'an engine uses this disk');
    this.#durable = image.clone();
    this.#current = image.clone();
    this.#unsynced = [];
    this.#olderLog = undefined;
  }

  /** Changes or removes a key's stored value as bit rot does: at once, permanently and silently. */
  rot(key: Uint8Array, value: Uint8Array | undefined): void {
    for (const tree of [this.#current, this.#durable, this.#olderLog?.before]) {
      if (value === undefined) tree?.delete(key);
      else if (tree?.has(key) === true) tree.set(key, value);
    }
    // A sync or a crash replays these batches, which would bring the stored value back.
    for (const batches of [this.#unsynced, this.#olderLog?.unsynced ?? [], this.#olderLog?.syncedSince ?? []]) {
      for (const [at, batch] of batches.entries()) batches[at] = withRot(batch, key, value);
    }
  }

  /** Takes the disk for one engine. @throws {EngineError} with code `engineLocked`. */
  attach(): number {
    if (this.#isOpen) throw new EngineError('engineLocked', 'another engine uses this disk');
    this.#isOpen = true;
    this.#generation += 1;
    return this.#generation;
  }

  /** Gives the disk back; un-synced writes stay, since the system still has them. */
  detach(generation: number): void {
    if (this.isAttached(generation)) this.#isOpen = false;
  }

  /** Whether the engine that got `generation` still has the disk. */
  isAttached(generation: number): boolean {
    return this.#isOpen && this.#generation === generation;
  }

  /** The pairs as they are now; changes with later writes. */
  get pairs(): PairTree {
    return this.#current;
  }

  /** The pairs as they are now, for good. */
  freeze(): PairTree {
    return this.#current.clone();
  }

  write(batch: OperationBatch): void {
    const generation = this.#generation;
    this.#step('write', generation);
    const code = this.faults.write?.();
    if (code !== undefined) throw new EngineError(code, 'a simulated fault of a write');
    applyTo(this.#current, batch);
    this.#unsynced.push(batch);
    this.#writes += 1;
    this.#step('written', generation);
  }

  /** Makes every write in the current log file that came before this call durable. */
  sync(): Promise<void> {
    const target = this.#writes;
    return this.#sync(() => {
      const synced = this.#unsynced.splice(0, target - (this.#writes - this.#unsynced.length));
      for (const batch of synced) applyTo(this.#durable, batch);
      this.#olderLog?.syncedSince.push(...synced);
      this.noteDurable(synced.length);
    });
  }

  /** Begins a new log file without syncing the current one. The file before that one is in a synced table by now. */
  switchLog(): void {
    this.#keepOlderLog();
    if (this.#unsynced.length === 0) return;
    this.#olderLog = { before: this.#durable.clone(), unsynced: this.#unsynced, syncedSince: [] };
    this.#unsynced = [];
  }

  /** Makes the writes durable that `switchLog` has left behind. */
  async syncOlderLog(): Promise<void> {
    if (this.#olderLog !== undefined) await this.#sync(() => this.#keepOlderLog());
  }

  /** Called when so many batches, the oldest un-synced ones, have just become durable. */
  protected noteDurable(_batches: number): void {}

  async #sync(makeDurable: () => void): Promise<void> {
    const generation = this.#generation;
    this.#step('sync', generation);
    const code = await this.faults.sync?.();
    if (code !== undefined) throw new EngineError(code, 'a simulated fault of a sync');
    if (generation !== this.#generation) throw new EngineError('engineClosed', 'the disk crashed during a sync');
    makeDurable();
    this.#step('synced', generation);
  }

  #keepOlderLog(): void {
    if (this.#olderLog === undefined) return;
    const { before, unsynced, syncedSince } = this.#olderLog;
    this.#durable = withBatches(before, [...unsynced, ...syncedSince]);
    this.#olderLog = undefined;
  }

  #afterCrash(keep: number): PairTree {
    const newer = this.#unsynced.slice(0, keep);
    if (this.#olderLog === undefined) return withBatches(this.#durable, newer);
    const { before, unsynced, syncedSince } = this.#olderLog;
    return withBatches(before, [...unsynced.slice(0, keep - newer.length), ...syncedSince, ...newer]);
  }

  #step(step: MemoryDiskStep, generation: number): void {
    this.watch?.(step);
    if (generation !== this.#generation) throw new EngineError('engineClosed', 'the disk crashed');
  }
}

function withBatches(before: PairTree, batches: readonly OperationBatch[]): PairTree {
  const tree = before.clone();
  for (const batch of batches) applyTo(tree, batch);
  return tree;
}

function withRot(batch: OperationBatch, rottenKey: Uint8Array, rotten: Uint8Array | undefined): OperationBatch {
  const copy = new OperationBatch();
  for (const { key, value } of batch) {
    const stored = value !== undefined && Buffer.compare(key, rottenKey) === 0 ? rotten : value;
    if (stored === undefined) copy.delete(key);
    else copy.put(key, stored);
  }
  return copy;
}

function applyTo(tree: PairTree, batch: OperationBatch): void {
  batch.replay({ put: (key, value) => tree.set(key, value), delete: (key) => tree.delete(key) });
}
