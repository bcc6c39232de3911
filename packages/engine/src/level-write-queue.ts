// classic-level runs each write on a thread of libuv's pool, so two that are under way together may reach LevelDB in either
// order. This queue has one under way at a time and, as that alone would make every small synced write wait for the disk in
// turn, joins what has queued up meanwhile into one batch: group commit.
//
// A synced write may claim that everything before it is durable, as an apply state's `durableIndex` does. A power cut can keep a write
// whose sync has not ended yet, so the earlier writes are made durable before the synced write begins, not together with it.
//
// The queue's bound is its callers': each write is awaited by whoever made it, and every maker has a bounded mailbox.
import { createSystemTimers, lacksDescriptors, nextTurn, poll, retryPolicies } from '@flotilla/runtime';
import type { DiskWork } from './disk-work.ts';
import type { WriteOptions } from './engine.ts';
import { EngineError } from './engine-error.ts';
import type { Level, LevelBatch, LevelFiles } from './level.ts';
import { toEngineError } from './level-failure.ts';
import type { OperationBatch } from './write-batch.ts';

/** Bytes at which a group takes no further batch: enough to pay for a sync, little enough for the write buffer. */
const groupBytes = 4 * 1024 * 1024;
/**
 * Bytes at which a group waits no longer. LevelDB inserts a large group faster for each key, but handing the group over holds up the thread.
 */
const gatheredBytes = 1024 * 1024;
/** A group of more operations is handed to LevelDB in several turns of the event loop. */
const manyOperations = 16_384;
const turnOperations = 2_048;
/** Deleted by a batch that is written only for its sync. No real key is empty, so this changes nothing. */
const noKey = new Uint8Array(0);

interface QueuedWrite extends WriteOptions {
  readonly batch: OperationBatch;
  readonly resolve: () => void;
  readonly reject: (error: EngineError) => void;
}

/** Steps before and after each write of a group. */
export interface WriteSurroundings {
  /** Counts the write of each group as one operation. */
  readonly diskWork?: DiskWork | undefined;
  /** Awaited before the group is written. */
  readonly before: (batches: readonly OperationBatch[]) => Promise<void>;
  /** Called when the write has ended, before its callers hear of it. */
  readonly after: (batches: readonly OperationBatch[], isWritten: boolean) => void;
}

/** Brings writes to LevelDB in the order they came, in groups. */
export class LevelWriteQueue {
  readonly #level: Pick<Level, 'batch' | 'location'>;
  readonly #files: LevelFiles;
  readonly #surroundings: WriteSurroundings | undefined;
  #queued: QueuedWrite[] = [];
  #queuedBytes = 0;
  /** Queued writes that may not be held back. */
  #awaited = 0;
  /** The loop that empties the queue; `undefined` while nothing is queued. */
  #running: Promise<void> | undefined;
  /** Ends the wait for more to write. */
  #hurry: (() => void) | undefined;
  #isDraining = false;
  #failure: EngineError | undefined;
  #hasUnsynced = false;

  constructor(level: Pick<Level, 'batch' | 'location'>, files: LevelFiles, surroundings?: WriteSurroundings) {
    this.#level = level;
    this.#files = files;
    this.#surroundings = surroundings;
  }

  /** Resolves when the batch is written, and with `sync` when it and all before it are durable. */
  write(batch: OperationBatch, { sync, due }: WriteOptions): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#queued.push({ batch, sync, due, resolve, reject });
      this.#queuedBytes += batch.byteLength;
      if (due === undefined) this.#awaited += 1;
      if (this.#mustWriteNow()) this.#hurry?.();
      this.#running ??= this.#run();
    });
  }

  /** Resolves when all writes so far have been answered; none is held back any more. */
  async drained(): Promise<void> {
    this.#isDraining = true;
    this.#hurry?.();
    await this.#running;
  }

  /** Never rejects: what fails is told to the writes of the group. */
  async #run(): Promise<void> {
    // Writes of one turn make one group; and the caller has to hold the promise before the loop can end.
    await Promise.resolve();
    while (this.#queued.length > 0) {
      if (!this.#mustWriteNow()) await this.#gather();
      const group = this.#takeGroup();
      const diskWork = this.#surroundings?.diskWork;
      const operation = diskWork?.begin() ?? 0;
      try {
        this.checkFailure();
        await this.#writeGroup(group);
        for (const { resolve } of group) resolve();
      } catch (thrown) {
        const error = toEngineError(thrown, 'a write', this.#level.location);
        if (error.code !== 'engineClosed' && error.code !== 'engineFailed') this.#failure = error;
        for (const { reject } of group) reject(error);
      }
      diskWork?.end(operation);
    }
    this.#running = undefined;
  }

  /** Whether somebody waits for a write that is queued, or enough is queued to be written at once. */
  #mustWriteNow(): boolean {
    return this.#isDraining || this.#queuedBytes >= gatheredBytes || this.#awaited > 0;
  }

  /** Waits until the oldest write is due, or another one must be written now. */
  async #gather(): Promise<void> {
    const hurried = new Promise<void>((resolve) => {
      this.#hurry = resolve;
    });
    await Promise.race([this.#queued[0]?.due, hurried]);
    this.#hurry = undefined;
  }

  #takeGroup(): QueuedWrite[] {
    let bytes = 0;
    const beyond = this.#queued.findIndex(({ batch }, position) => {
      bytes += batch.byteLength;
      return position > 0 && bytes > groupBytes;
    });
    const group = this.#queued.splice(0, beyond < 0 ? this.#queued.length : beyond);
    for (const { batch, due } of group) {
      this.#queuedBytes -= batch.byteLength;
      if (due === undefined) this.#awaited -= 1;
    }
    return group;
  }

  async #writeGroup(group: readonly QueuedWrite[]): Promise<void> {
    const sync = group.some((write) => write.sync);
    const batches = group.map(({ batch }) => batch);
    const isEmpty = batches.every(({ count }) => count === 0);
    // An empty group claims nothing, so it can itself be the write that syncs the earlier ones.
    if (sync && this.#hasUnsynced && isEmpty) return this.#syncEarlierWrites(batches);
    if (sync && this.#hasUnsynced) await this.#syncEarlierWrites();
    await this.#writeBatches(batches, sync);
    this.#files.noteWritten?.(batches.reduce((sum, { byteLength }) => sum + byteLength, 0));
    if (!sync) this.#hasUnsynced = true;
    else if (this.#files.flushDiskCache !== undefined) await this.#withDescriptor(this.#files.flushDiskCache);
    if (sync) await this.#files.noteSynced?.();
  }

  async #syncEarlierWrites(emptyBatches: readonly OperationBatch[] = []): Promise<void> {
    // This write may itself begin a new log file, so the older files come second.
    await this.#writeBatches(emptyBatches, true);
    await this.#withDescriptor(async () => {
      await this.#files.syncOlderLogs();
      await this.#files.flushDiskCache?.();
    });
    await this.#files.noteSynced?.();
    this.#hasUnsynced = false;
  }

  /** Repeats a sync until its file can be opened, or the engine closes. Unlike a sync that has failed, one that has not begun has lost nothing. */
  async #withDescriptor(sync: () => Promise<void>): Promise<void> {
    const attempt = async (): Promise<true | undefined> => {
      try {
        await sync();
        return true;
      } catch (error) {
        if (this.#isDraining || !lacksDescriptors(error)) throw error;
        return undefined;
      }
    };
    await poll({ timers: createSystemTimers() }, { policy: retryPolicies.change }, attempt);
  }

  async #writeBatches(batches: readonly OperationBatch[], sync: boolean): Promise<void> {
    const isLarge =
      this.#level.location !== undefined && batches.reduce((sum, { count }) => sum + count, 0) > manyOperations;
    const joined = isLarge ? await this.#joinInTurns(batches) : this.#join(batches);
    if (sync && joined.length === 0) joined.del(noKey);
    await this.#surroundings?.before(batches);
    let isWritten = false;
    try {
      await joined.write({ sync });
      isWritten = true;
    } finally {
      this.#surroundings?.after(batches, isWritten);
    }
  }

  #join(batches: readonly OperationBatch[]): LevelBatch {
    const joined = this.#level.batch();
    const target = {
      put: (key: Uint8Array, value: Uint8Array) => joined.put(key, value),
      delete: (key: Uint8Array) => joined.del(key),
    };
    for (const batch of batches) batch.replay(target);
    return joined;
  }

  /** For a real database alone: a simulation has no turns of the real event loop. */
  async #joinInTurns(batches: readonly OperationBatch[]): Promise<LevelBatch> {
    const timers = createSystemTimers();
    const joined = this.#level.batch();
    for (const batch of batches) {
      for (const { key, value } of batch) {
        if (value === undefined) joined.del(key);
        else joined.put(key, value);
        if (joined.length % turnOperations === 0) await nextTurn(timers);
      }
    }
    return joined;
  }

  /**
   * Refuses writes after one that failed: a torn write may sit in the middle of the log, and what comes after it would be lost when
   * the log is read again.
   *
   * @throws {EngineError} with code `engineFailed`.
   */
  checkFailure(): void {
    if (this.#failure === undefined) return;
    const { message, cause } = this.#failure;
    throw new EngineError('engineFailed', `refused since an earlier write failed: ${message}`, undefined, { cause });
  }
}
