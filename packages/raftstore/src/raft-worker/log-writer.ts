import { type Engine, schedulerMarksKey, type WriteBatch } from '@flotilla/engine';
import type { Clock } from '@flotilla/runtime';
import type { StoreMetrics } from '../metrics.ts';
import type { SlowWriteWatch } from '../slow-write-watch.ts';
import type { PeerMessage } from './message.ts';

/** One peer's part of a write, with the message that follows once the write is durable. */
export interface LogEffect {
  readonly regionId: number;
  readonly message: PeerMessage;
}

/** The dependencies of the log writer. */
export interface LogWriterOptions {
  readonly engine: Engine;
  readonly clock: Clock;
  readonly metrics: StoreMetrics;
  readonly slowWrites: SlowWriteWatch;
  /** Bytes that may gather behind the write under way. */
  readonly maxPendingBytes: number;
  /** Whether the store has work for its thread that does not wait for the log. */
  readonly hasOtherWork: () => boolean;
  /**
   * Marks above every timestamp and id so far; the same array while they are the same. They go into the batch of the entries that may
   * have such timestamps, so they cost no sync, and no copy of the log has the entries without them.
   */
  readonly schedulerMarks?: (() => Uint8Array | undefined) | undefined;
  /** Called with the parts that are durable, in the order they were added. */
  readonly onPersisted: (effects: readonly LogEffect[]) => void;
  readonly onFailure: (cause: unknown) => void;
}

/** With this many clients waiting for their writes, the store has other work while the disk writes. */
const busyWriters = 8;
/** The store sees only a part of what its callers have to do. So one sign of other work counts for this many writes. */
const writesPerSign = 8;
/** Answers to a leader's empty appends have no bytes, and yet gather without end behind a write that hangs. */
const maxPendingEffects = 65_536;

/**
 * Group commit of the raft database: what all peers have to write goes into one batch and one sync. While a batch is being
 * written the next one gathers, so that a slow disk makes batches larger, not more numerous.
 *
 * Invariant: batches are written one at a time in the order they were gathered. After a failure nothing is written again:
 * what reached the disk is unknown.
 */
export class LogWriter {
  readonly #options: LogWriterOptions;
  #batch: WriteBatch;
  #effects: LogEffect[] = [];
  #mustSync = false;
  #isBusy = false;
  #keepsThreadFree = false;
  #writesSinceOtherWork = writesPerSign;
  #gatheringSinceMs = 0;
  #isWriting = false;
  #hasFailed = false;
  #writtenMarks: Uint8Array | undefined;
  #idle: (() => void)[] = [];

  constructor(options: LogWriterOptions) {
    this.#options = options;
    this.#batch = options.engine.batch();
  }

  /** Bytes gathered behind the write under way. */
  get pendingBytes(): number {
    return this.#batch.byteLength;
  }

  /** Whether as much has gathered behind the write under way as may. */
  get isBackedUp(): boolean {
    return this.pendingBytes > this.#options.maxPendingBytes || this.#effects.length > maxPendingEffects;
  }

  /** Lets a peer add to the batch that gathers; `effect` follows once it is durable. `sync` is for what votes and entries need. */
  add(effect: LogEffect, sync: boolean, fill: (batch: WriteBatch) => void): void {
    fill(this.#batch);
    if (this.#effects.length === 0) this.#gatheringSinceMs = this.#options.clock.monotonicMs();
    this.#effects.push(effect);
    this.#mustSync ||= sync;
  }

  /** Notes how many clients' writes wait in the peers that have just had their turn. */
  noteWriters(count: number): void {
    this.#isBusy = count >= busyWriters;
  }

  /** From now on the store's thread never waits for the disk itself, because a write that hangs would stop the whole process. */
  keepThreadFree(): void {
    this.#keepsThreadFree = true;
  }

  /** Writes what has gathered unless a write is under way; then it follows by itself. */
  flush(): void {
    if (this.#isWriting || this.#hasFailed || this.#effects.length === 0) return;
    this.#isWriting = true;
    void this.#write();
  }

  /** Resolves when no write is under way, or at `endWaits`. */
  whenIdle(): Promise<void> {
    if (!this.#isWriting) return Promise.resolve();
    return new Promise((resolve) => {
      this.#idle.push(resolve);
    });
  }

  /** Resolves when everything gathered has been written, or writing has failed. */
  async drain(): Promise<void> {
    this.flush();
    while (this.#isWriting) await this.whenIdle();
  }

  async #write(): Promise<void> {
    const { engine, clock, metrics, slowWrites, onPersisted, onFailure } = this.#options;
    const batch = this.#batch;
    const effects = this.#effects;
    const sync = this.#mustSync;
    this.#batch = engine.batch();
    this.#effects = [];
    this.#mustSync = false;
    if (batch.count > 0) this.#addMarks(batch);
    slowWrites.begin();
    if (sync) metrics.append.record(clock.monotonicMs() - this.#gatheringSinceMs);
    try {
      if (batch.count > 0) await engine.write(batch, { sync, isBusy: this.#needsThread() });
    } catch (cause) {
      slowWrites.end();
      this.#hasFailed = true;
      onFailure(cause);
      this.#settle();
      return;
    }
    const ms = slowWrites.end();
    if (sync) metrics.logWritten(effects.length, batch.byteLength, ms);
    onPersisted(effects);
    this.#settle();
    this.flush();
  }

  #addMarks(batch: WriteBatch): void {
    const marks = this.#options.schedulerMarks?.();
    if (marks === undefined || marks === this.#writtenMarks) return;
    batch.put(schedulerMarksKey, marks);
    this.#writtenMarks = marks;
  }

  /** Whether the thread has better to do than to wait for the next write. A change of threads would only delay a lone caller. */
  #needsThread(): boolean {
    this.#writesSinceOtherWork = this.#options.hasOtherWork() ? 0 : this.#writesSinceOtherWork + 1;
    return this.#isBusy || this.#keepsThreadFree || this.#writesSinceOtherWork < writesPerSign;
  }

  #settle(): void {
    this.#isWriting = false;
    this.endWaits();
  }

  /** Resolves what `whenIdle` has returned, whether or not the write has ended. */
  endWaits(): void {
    const waiting = this.#idle;
    this.#idle = [];
    for (const resolve of waiting) resolve();
  }
}
