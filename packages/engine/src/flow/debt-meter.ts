import type { WriteBatch } from '../engine.ts';
import { debtOf, type LevelSource, stopTrigger } from './level-sizes.ts';
import { type CompactionDebt, type FlowController, operationOverheadBytes, type WriteFlow } from './write-flow.ts';

/** Measurements while one write buffer fills, however quickly it does. */
const measurementsPerBuffer = 8;

/** Measures the compaction debt of one LevelDB database, for the database's controller. */
export class DebtMeter implements WriteFlow {
  readonly #levels: LevelSource;
  readonly #writeBufferBytes: number;
  readonly #onRefresh: (() => void) | undefined;
  #controller: FlowController | undefined;
  #debt: CompactionDebt | undefined;
  #logNumber: number | undefined;
  /** Bytes that the engine has taken and LevelDB has not. */
  #queuedBytes = 0;
  /** Bytes written since a write buffer was last seen to become a table. LevelDB does not tell how full its buffer is. */
  #bufferedBytes = 0;
  #unmeasuredBytes = 0;

  constructor(levels: LevelSource, writeBufferBytes: number, onRefresh?: () => void) {
    this.#onRefresh = onRefresh;
    this.#levels = levels;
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
    this.#onRefresh?.();
    const isAtRest = this.#debt?.debtBytes === 0 && this.#unmeasuredBytes === 0;
    if (this.#controller !== undefined && !isAtRest) this.#measure();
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

  #measure(): void {
    const sizes = this.#levels.read();
    if (sizes === undefined) return;
    const { compactedBytes, levelZeroTables, logNumber } = sizes;
    if (logNumber !== this.#logNumber) this.#bufferedBytes = 0;
    this.#logNumber = logNumber;
    this.#unmeasuredBytes = 0;
    const writeBufferBytes = this.#writeBufferBytes;
    const freeBuffers = Math.max(0, stopTrigger - levelZeroTables) + 1;
    const usedBytes = Math.min(this.#bufferedBytes, writeBufferBytes) + this.#queuedBytes;
    const roomBytes = Math.max(0, freeBuffers * writeBufferBytes - usedBytes);
    this.#debt = { levelZeroTables, debtBytes: debtOf(sizes), roomBytes, writeBufferBytes, compactedBytes };
    this.#controller?.measured(this.#debt);
  }
}
