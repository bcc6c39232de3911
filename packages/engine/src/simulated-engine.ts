import type { ByteMap } from './byte-map.ts';
import { createByteMap } from './byte-map.ts';
import type { EngineSnapshot, IterateOptions, KeyRange, KeyValue, ScanOptions } from './engine.ts';
import { EngineError } from './engine-error.ts';
import { defaultEngineLimits, type EngineLimits } from './engine-limits.ts';
import { MemoryIntegrity } from './integrity/memory-integrity.ts';
import type { Level, LevelBatch } from './level.ts';
import { LevelEngine } from './level-engine.ts';
import { type LevelIterator, type Page, type PageOptions, readPage, type StopSignal } from './level-page.ts';
import type { MemoryDisk, PairTree } from './memory-disk.ts';
import { SimulatedIterator, unreadableTableError } from './simulated-iterator.ts';
import { OperationBatch } from './write-batch.ts';

/** Writes after which a compaction has merged the versions of a key that had changed places. */
const mergedAfterWrites = 200;
/** Writes that fill a log file. A real one takes thousands; so few bring a power cut together with a switch of files in most runs. */
const writesPerLog = 5;

/**
 * LevelDB on a simulated disk, as far as an engine can tell, with the real one's three faults. A full log file is left un-synced, and a
 * sync covers only the current one. And where a write begins although a snapshot from before the end of the write before it is open,
 * the keys that were written since that snapshot read as they were then, until they are written again or a compaction merges them.
 * The third is that of {@link SimulatedIterator}.
 */
class SimulatedLevel implements Level {
  readonly location = undefined;
  readonly #disk: MemoryDisk;
  readonly #generation: number;
  #writes = 0;
  /** The number of writes that had ended when each open snapshot was taken, the oldest first. */
  readonly #snapshots = new Set<{ readonly writes: number }>();
  /** The previous values of the keys written since the oldest open snapshot. */
  #replaced: ByteMap<Uint8Array | undefined> = createByteMap();
  /** Keys whose older version lies above the newer one, and how many writes there had been when that happened. */
  readonly #older: ByteMap<{ readonly value: Uint8Array | undefined; readonly since: number }> = createByteMap();

  constructor(disk: MemoryDisk) {
    this.#disk = disk;
    this.#generation = disk.attach();
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    this.#checkAttached();
    if (this.#disk.faults.isUnreadable?.(key) === true) throw unreadableTableError();
    const older = this.#older.get(key);
    return older === undefined ? this.#disk.pairs.get(key) : older.value;
  }

  getMany(keys: Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    return this.#withSnapshot(async () => {
      const values = keys.map((key) => this.getSync(key));
      await this.#disk.faults.read?.();
      return values;
    });
  }

  readPage(options: PageOptions, size: number): Promise<Page> {
    return readPage(this, options, size);
  }

  iterator(options: PageOptions & { readonly signal: StopSignal }): LevelIterator {
    this.#checkAttached();
    const checkOpen = () => this.#checkAttached();
    return new SimulatedIterator(this.#pairs(), options, {
      disk: this.#disk,
      checkOpen,
      release: this.#takeSnapshot(),
    });
  }

  batch(): LevelBatch {
    const batch = new OperationBatch();
    let length = 0;
    return {
      get length() {
        return length;
      },
      put: (key, value) => {
        length += 1;
        batch.put(key, value);
      },
      del: (key) => {
        length += 1;
        // The engine deletes the empty key, which no database has, where it wants nothing but a sync.
        if (key.length > 0) batch.delete(key);
      },
      write: ({ sync }) => this.#write(batch, sync),
    };
  }

  async approximateSize(start: Uint8Array, end: Uint8Array): Promise<number> {
    this.#checkAttached();
    let bytes = 0;
    for (const [key, value] of this.#disk.pairs.entries(start)) {
      if (Buffer.compare(key, end) >= 0) break;
      bytes += key.length + value.length;
    }
    return bytes;
  }

  async compactRange(): Promise<void> {
    this.#checkAttached();
    this.#mixVersions();
    this.#disk.switchLog();
  }

  /** @throws {EngineError} with code `engineClosed` after a close or a crash. */
  checkOpen(): void {
    this.#checkAttached();
  }

  async close(): Promise<void> {
    this.#disk.detach(this.#generation);
  }

  async #write(batch: OperationBatch, sync: boolean): Promise<void> {
    this.#checkAttached();
    this.#mixVersions();
    if (this.#writes % writesPerLog === 0) this.#disk.switchLog();
    for (const { key } of batch) {
      if (this.#snapshots.size > 0 && !this.#replaced.has(key)) this.#replaced.set(key, this.#disk.pairs.get(key));
      this.#older.delete(key);
    }
    if (batch.count > 0) this.#disk.write(batch);
    if (sync) await this.#disk.sync();
    this.#writes += 1;
  }

  /** Called when a write begins: simulates the reordering of versions that compactions could cause from now on. */
  #mixVersions(): void {
    const [oldest] = this.#snapshots;
    if (oldest !== undefined && oldest.writes < this.#writes) {
      for (const [key, value] of this.#replaced.entries()) this.#older.set(key, { value, since: this.#writes });
    }
    if (this.#older.size === 0) return;
    for (const [key, { since }] of this.#older.toArray()) {
      if (this.#writes - since > mergedAfterWrites) this.#older.delete(key);
    }
  }

  /** The pairs as they read now. */
  #pairs(): PairTree {
    const pairs = this.#disk.freeze();
    for (const [key, { value }] of this.#older.entries()) {
      if (value === undefined) pairs.delete(key);
      else pairs.set(key, value);
    }
    return pairs;
  }

  #takeSnapshot(): () => void {
    const snapshot = { writes: this.#writes };
    this.#snapshots.add(snapshot);
    return () => {
      this.#snapshots.delete(snapshot);
      if (this.#snapshots.size === 0) this.#replaced = createByteMap();
    };
  }

  async #withSnapshot<Value>(read: () => Promise<Value>): Promise<Value> {
    const release = this.#takeSnapshot();
    try {
      return await read();
    } finally {
      release();
    }
  }

  #checkAttached(): void {
    if (!this.#disk.isAttached(this.#generation)) throw new EngineError('engineClosed', 'the engine is closed');
  }
}

/**
 * The engine of a storage node on a simulated disk: everything above LevelDB is the same, and LevelDB's twin has its faults.
 *
 * @throws {EngineError} with code `engineLocked` while another engine uses the disk.
 */
export class SimulatedEngine extends LevelEngine {
  readonly integrity: MemoryIntegrity;

  constructor(disk: MemoryDisk, limits?: Partial<EngineLimits>) {
    const level = new SimulatedLevel(disk);
    const integrity = new MemoryIntegrity(disk, () => level.checkOpen());
    const files = { syncOlderLogs: () => disk.syncOlderLog() };
    super(level, files, undefined, integrity, { ...defaultEngineLimits, ...limits });
    this.integrity = integrity;
  }

  override getSync(key: Uint8Array): Uint8Array | undefined {
    return this.integrity.guard.key(key, super.getSync(key));
  }

  override async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return this.integrity.guard.key(key, await super.get(key));
  }

  override async getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    return (await super.getMany(keys)).map((value, at) => this.integrity.guard.key(keys[at] as Uint8Array, value));
  }

  override scan(options: ScanOptions): Promise<KeyValue[]> {
    return this.integrity.guard.scan(options, super.scan(options));
  }

  override iterate(options: IterateOptions, batchSize?: number): AsyncIterable<KeyValue[]> {
    return this.integrity.guard.iterate(options, super.iterate(options, batchSize));
  }

  override snapshot(ranges?: readonly KeyRange[]): EngineSnapshot {
    return this.integrity.guardSnapshot(super.snapshot(ranges));
  }
}
