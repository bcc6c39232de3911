import { copyToBuffer } from '@flotilla/runtime';
import { DiskWork } from './disk-work.ts';
import type { KeyRange, WriteBatch, WriteOptions } from './engine.ts';
import { checkKey, EngineError } from './engine-error.ts';
import { defaultEngineLimits, type EngineLimits } from './engine-limits.ts';
import type { DebtMeter } from './flow/debt-meter.ts';
import type { Integrity } from './integrity/integrity.ts';
import type { OldValueSink } from './kept-values.ts';
import type { Level, LevelFiles } from './level.ts';
import { toEngineError } from './level-failure.ts';
import { LevelReader } from './level-reader.ts';
import { type CurrentReader, LevelView } from './level-view.ts';
import { LevelWriteQueue } from './level-write-queue.ts';
import { OverwrittenKeys } from './overwritten-keys.ts';
import { type PendingOperation, PendingWrites } from './pending-writes.ts';
import type { ReclaimFiles } from './reclaim/reclaim-files.ts';
import type { Space } from './reclaim/space.ts';
import { SpaceReclaimer } from './reclaim/space-reclaimer.ts';
import { SnapshotEpochs } from './snapshot-epochs.ts';
import { ValueCache } from './value-cache.ts';
import { ViewEngine } from './view-engine.ts';
import { OperationBatch } from './write-batch.ts';

/**
 * An engine over LevelDB or its simulated twin, in which no read is older than the last write.
 *
 * Writes wait in {@link PendingWrites}, where every reader looks first, until {@link SnapshotEpochs} lets them into LevelDB. Snapshots
 * are {@link LevelView}s, so that none of LevelDB's own lives longer than one read.
 */
export class LevelEngine extends ViewEngine {
  /** Counts the open LevelDB snapshots of all threads. */
  readonly epochs = new SnapshotEpochs();
  readonly flow: DebtMeter | undefined;
  readonly diskWork: DiskWork = new DiskWork();
  readonly #pending: PendingWrites;
  readonly #reader: LevelReader;
  readonly #cache: ValueCache | undefined;
  readonly #queue: LevelWriteQueue;
  readonly #sinks = new Set<OldValueSink>();
  #space: SpaceReclaimer | undefined;
  /** The removal of the spills of views that are closed. */
  #removals: Promise<unknown> | undefined;
  #isClosing = false;

  /** Only an engine that hears of damage through `integrity` has a value cache. */
  constructor(level: Level, files: LevelFiles, flow?: DebtMeter, integrity?: Integrity, limits?: EngineLimits) {
    super(level, limits);
    const { valueCacheBytes } = this.limits;
    this.#cache = integrity && valueCacheBytes > 0 ? new ValueCache(valueCacheBytes, integrity) : undefined;
    this.flow = flow;
    this.#pending = new PendingWrites(this.limits.keysPerSortedPage);
    const overwritten = new OverwrittenKeys(this.limits.overwritesPerSeek ?? defaultEngineLimits.overwritesPerSeek);
    this.#reader = new LevelReader(level, this.epochs, this.diskWork, overwritten);
    this.#queue = new LevelWriteQueue(level, files, {
      diskWork: this.diskWork,
      before: async (batches) => {
        for (const batch of batches) overwritten.note(batch);
        if (this.#sinks.size > 0) await this.#keepValues(batches);
        await this.epochs.settled();
        if (this.#space !== undefined) await this.#space.beforeWrite(batches);
      },
      after: (batches, isWritten) => {
        this.epochs.wrote();
        if (isWritten) this.#pending.written(batches.length);
      },
    });
  }

  get space(): Space | undefined {
    return this.#space;
  }

  /** Reads LevelDB without the pending writes, as a guest does. */
  get currentReader(): CurrentReader {
    return this.#reader;
  }

  get isReading(): boolean {
    return this.diskWork.isReading;
  }

  get valueCacheHits(): number {
    return this.#cache?.hits ?? 0;
  }

  /** Notes deletes from now on, so that {@link space} can give their space back. */
  trackDeletes(files: ReclaimFiles): void {
    const read = (keys: Uint8Array[]) => this.#reader.getMany(keys);
    const onEarlyFlush = () => this.#cache?.rewind();
    this.#space = new SpaceReclaimer({ engine: this, level: this.level, files, read, onEarlyFlush });
  }

  override getSync(key: Uint8Array): Uint8Array | undefined {
    checkKey(key);
    this.#checkOpen();
    const pending = this.#pending.get(key);
    if (pending !== undefined) return pending.value && copyToBuffer(pending.value);
    const cached = this.#cache?.get(key);
    if (cached !== undefined) return cached;
    const value = this.#reader.getSync(key);
    if (value !== undefined) this.#cache?.set(key, value);
    return value;
  }

  override async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    checkKey(key);
    this.#checkOpen();
    const pending = this.#pending.get(key);
    return pending === undefined ? this.#reader.get(key) : pending.value && Buffer.from(pending.value);
  }

  override async getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    for (const key of keys) checkKey(key);
    this.#checkOpen();
    const pending = keys.map((key) => this.#pending.get(key));
    const copies = pending.map((operation) => operation?.value && copyToBuffer(operation.value));
    const stored = await this.#reader.getMany(keys.filter((_, at) => pending[at] === undefined));
    let next = 0;
    return copies.map((copy, at) => (pending[at] === undefined ? stored[next++] : copy));
  }

  override async write(batch: WriteBatch, options: WriteOptions): Promise<void> {
    const consumed = OperationBatch.consume(batch);
    this.#checkOpen();
    this.#queue.checkFailure();
    this.#pending.add(consumed);
    this.#cache?.forget(consumed);
    const written = this.#queue.write(consumed, options);
    await (this.flow?.follow(consumed, written, options.isBulk === true) ?? written);
  }

  override async close(): Promise<void> {
    this.#isClosing = true;
    await this.#queue.drained();
    if (this.#removals !== undefined) await this.#removals;
    if (this.#space !== undefined) await this.#space.close();
    try {
      await this.level.close();
    } catch (error) {
      throw toEngineError(error, 'closing the database', this.path);
    }
  }

  /**
   * Adds a sink, which receives each value in its ranges before that value changes. The sink starts with the
   * pending writes, so that sink and LevelDB together show the database as it is now.
   */
  addSink<Sink extends OldValueSink>(
    ranges: readonly KeyRange[],
    create: (pending: readonly PendingOperation[]) => Sink,
  ): Sink {
    this.#checkOpen();
    const sink = create(this.#pending.within(ranges));
    this.#sinks.add(sink);
    return sink;
  }

  /** Ends what {@link addSink} began. */
  releaseSink(sink: OldValueSink): void {
    this.#sinks.delete(sink);
  }

  protected override openView(ranges: readonly KeyRange[]): LevelView {
    return this.addSink(ranges, (pending) => new LevelView(this.#reader, ranges, pending, this.limits));
  }

  protected override closeView(view: LevelView): void {
    this.releaseSink(view);
    const removal = view.close();
    if (removal !== undefined) this.#removals = Promise.all([this.#removals, removal]);
  }

  /** Gives the sinks the values that the batches are about to change. */
  async #keepValues(batches: readonly OperationBatch[]): Promise<void> {
    const keys: Uint8Array[] = [];
    const sinks: OldValueSink[][] = [];
    let open = [...this.#sinks];
    for (const { operations } of batches) {
      for (let position = 0; position < operations.length; position += 2) {
        const key = operations[position] as Uint8Array;
        const needing = sinksOf(key, open);
        if (needing === undefined) continue;
        keys.push(Buffer.from(key));
        sinks.push(needing);
        if (keys.length < this.limits.valuesKeptAtOnce) continue;
        await this.#keep(keys.splice(0), sinks.splice(0));
        open = open.filter((sink) => this.#sinks.has(sink));
      }
    }
    if (keys.length > 0) await this.#keep(keys, sinks);
  }

  /** Gives the value of each key to the sinks at the same position. */
  async #keep(keys: Uint8Array[], sinks: readonly (readonly OldValueSink[])[]): Promise<void> {
    // A value that cannot be read ends the snapshots that needed it. The write goes on: it may be the repair of damage, and after a failed
    // write the engine would take no other.
    const values = await this.#reader.getMany(keys).catch(failureOfRead);
    for (const [position, key] of keys.entries()) {
      const value = Array.isArray(values) ? values[position] : await this.#reader.get(key).catch(failureOfRead);
      for (const sink of sinks[position] ?? []) {
        if (value instanceof EngineError) sink.lose?.(value);
        else sink.keep(key, value);
      }
    }
    const reliefs = [...this.#sinks].flatMap((sink) => sink.relieve?.() ?? []);
    if (reliefs.length > 0) await Promise.all(reliefs);
  }

  #checkOpen(): void {
    if (this.#isClosing) throw new EngineError('engineClosed', 'the engine is closed', this.path);
  }
}

function failureOfRead(error: unknown): EngineError {
  if (error instanceof EngineError && error.code !== 'engineClosed') return error;
  throw error;
}

/** The sinks that need a key's value. Hardly any key has one, so no list is made for the others. */
function sinksOf(key: Uint8Array, sinks: readonly OldValueSink[]): OldValueSink[] | undefined {
  let needing: OldValueSink[] | undefined;
  for (const sink of sinks) {
    if (!sink.needs(key)) continue;
    needing ??= [];
    needing.push(sink);
  }
  return needing;
}
