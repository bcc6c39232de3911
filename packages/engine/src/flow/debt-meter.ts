import type { WriteBatch } from '../engine.ts';
import { debtOf, type LevelSizes, parseLevelStats, stopTrigger } from './level-sizes.ts';
import { type CompactionDebt, type FlowController, operationOverheadBytes, type WriteFlow } from './write-flow.ts';

/** The methods of LevelDB that tell about its levels. */
export interface MeasuredLevel {
  getProperty(name: string): string;
  approximateSize(start: Uint8Array, end: Uint8Array): Promise<number>;
}

/** Measurements while one write buffer fills, however quickly it does. */
const measurementsPerBuffer = 8;
const noKey = new Uint8Array(0);

/** Measures the compaction debt of one LevelDB database, for the database's controller. */
export class DebtMeter implements WriteFlow {
  readonly #level: MeasuredLevel;
  readonly #writeBufferBytes: number;
  #controller: FlowController | undefined;
  #debt: CompactionDebt | undefined;
  #sizes: LevelSizes | undefined;
  #isMeasuring = false;
  /** Bytes that the engine has taken and LevelDB has not. */
  #queuedBytes = 0;
  /** Bytes written since a write buffer was last seen to become a table. LevelDB does not tell how full its buffer is. */
  #bufferedBytes = 0;
  #unmeasuredBytes = 0;

  constructor(level: MeasuredLevel, writeBufferBytes: number) {
    this.#level = level;
    this.#writeBufferBytes = writeBufferBytes;
  }

  get debt(): CompactionDebt | undefined {
    return this.#debt;
  }

  control(controller: FlowController | undefined): void {
    this.#controller = controller;
    this.refresh();
  }

  refresh(): void {
    const isAtRest = this.#debt?.debtBytes === 0 && this.#unmeasuredBytes === 0;
    if (this.#controller !== undefined && !this.#isMeasuring && !isAtRest) void this.#measure();
  }

  /** Counts a batch that is on its way into LevelDB until `written` settles. Resolves when the batch's writer may go on. */
  async follow(batch: WriteBatch, written: Promise<void>, isBulk: boolean): Promise<void> {
    const bytes = batch.byteLength + batch.count * operationOverheadBytes;
    this.#queuedBytes += bytes;
    try {
      await written;
    } finally {
      this.#queuedBytes -= bytes;
    }
    this.#bufferedBytes += bytes;
    this.#unmeasuredBytes += bytes;
    if (this.#unmeasuredBytes * measurementsPerBuffer >= this.#writeBufferBytes) this.refresh();
    if (isBulk) await this.#controller?.payForBulkWrite(bytes);
  }

  async #measure(): Promise<void> {
    this.#isMeasuring = true;
    const stats = await this.#readStats();
    this.#isMeasuring = false;
    if (stats === undefined) return;
    const sizes = parseLevelStats(stats);
    const { compactedBytes, flushedBytes, levelZeroTables } = sizes;
    const before = this.#sizes ?? sizes;
    if (levelZeroTables > before.levelZeroTables || flushedBytes > before.flushedBytes) this.#bufferedBytes = 0;
    this.#sizes = sizes;
    this.#unmeasuredBytes = 0;
    const writeBufferBytes = this.#writeBufferBytes;
    const freeBuffers = Math.max(0, stopTrigger - levelZeroTables) + 1;
    const usedBytes = Math.min(this.#bufferedBytes, writeBufferBytes) + this.#queuedBytes;
    const roomBytes = Math.max(0, freeBuffers * writeBufferBytes - usedBytes);
    this.#debt = { levelZeroTables, debtBytes: debtOf(sizes), roomBytes, writeBufferBytes, compactedBytes };
    this.#controller?.measured(this.#debt);
  }

  /** `undefined` when the database is closed. */
  async #readStats(): Promise<string | undefined> {
    try {
      // `getProperty` takes LevelDB's mutex on this thread, and a compaction holds the mutex while it deletes its input files. So a
      // thread of the pool waits for the mutex first.
      await this.#level.approximateSize(noKey, noKey);
      return this.#level.getProperty('leveldb.stats');
    } catch {
      return undefined;
    }
  }
}
