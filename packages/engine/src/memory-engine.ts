import { copyBytes } from '@flotilla/runtime';
import { walk } from './byte-map.ts';
import type {
  Engine,
  EngineReader,
  EngineSnapshot,
  IterateOptions,
  KeyRange,
  KeyValue,
  ScanOptions,
  WriteBatch,
  WriteOptions,
} from './engine.ts';
import { checkKey, EngineError } from './engine-error.ts';
import { MemoryIntegrity } from './integrity/memory-integrity.ts';
import { MemoryDisk, type PairTree } from './memory-disk.ts';
import { OperationBatch } from './write-batch.ts';

/** Reads a tree, either the live one or a frozen clone. */
class TreeReader implements EngineReader {
  readonly path = undefined;
  readonly #tree: () => PairTree;

  /** `tree` gives the pairs, and throws when they can no longer be read. */
  constructor(tree: () => PairTree) {
    this.#tree = tree;
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    checkKey(key);
    const value = this.#tree().get(key);
    return value && copyBytes(value);
  }

  async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return this.getSync(key);
  }

  async scan(options: ScanOptions): Promise<KeyValue[]> {
    const limit = options.limit ?? Number.POSITIVE_INFINITY;
    const maxBytes = options.maxBytes ?? Number.POSITIVE_INFINITY;
    const pairs: KeyValue[] = [];
    let bytes = 0;
    if (limit < 1) return pairs;
    for (const [key, value] of walk(this.#tree(), options)) {
      pairs.push({ key: copyBytes(key), value: copyBytes(value) });
      bytes += key.length + value.length;
      if (pairs.length >= limit || bytes >= maxBytes) break;
    }
    return pairs;
  }

  async *iterate(options: IterateOptions, batchSize = 256): AsyncIterable<KeyValue[]> {
    const frozen = this.#tree().clone();
    let batch: KeyValue[] = [];
    for (const [key, value] of walk(frozen, options)) {
      batch.push({ key: copyBytes(key), value: copyBytes(value) });
      if (batch.length < batchSize) continue;
      yield batch;
      this.#tree();
      batch = [];
    }
    if (batch.length > 0) yield batch;
  }
}

class MemorySnapshot extends TreeReader implements EngineSnapshot {
  #close: () => void;

  constructor(tree: PairTree, check: () => void) {
    let isClosed = false;
    super(() => {
      if (isClosed) throw new EngineError('snapshotClosed', 'the snapshot is closed');
      check();
      return tree;
    });
    this.#close = () => {
      isClosed = true;
    };
  }

  async close(): Promise<void> {
    this.#close();
  }
}

/**
 * An engine in memory, over a simulated disk: what is synced survives `disk.crash()`, the rest does not. A write is
 * visible to readers before it is durable.
 */
export class MemoryEngine extends TreeReader implements Engine {
  readonly disk: MemoryDisk;
  readonly integrity: MemoryIntegrity;
  readonly #generation: number;
  #hasFailed = false;

  /** @throws {EngineError} with code `engineLocked` while another engine uses the disk. */
  constructor(disk: MemoryDisk = new MemoryDisk()) {
    const generation = disk.attach();
    super(() => {
      checkAttached(disk, generation);
      return disk.pairs;
    });
    this.disk = disk;
    this.#generation = generation;
    this.integrity = new MemoryIntegrity(disk, () => checkAttached(disk, generation));
  }

  override getSync(key: Uint8Array): Uint8Array | undefined {
    return this.integrity.guard.key(key, super.getSync(key));
  }

  override scan(options: ScanOptions): Promise<KeyValue[]> {
    return this.integrity.guard.scan(options, super.scan(options));
  }

  override iterate(options: IterateOptions, batchSize?: number): AsyncIterable<KeyValue[]> {
    return this.integrity.guard.iterate(options, super.iterate(options, batchSize));
  }

  batch(): WriteBatch {
    return new OperationBatch();
  }

  async write(batch: WriteBatch, options: WriteOptions): Promise<void> {
    const claimed = OperationBatch.claim(batch);
    this.#checkWritable();
    try {
      if (claimed.count > 0) this.disk.write(claimed);
      if (options.sync) await this.disk.sync();
    } catch (error) {
      this.#hasFailed = true;
      throw error;
    }
  }

  async deleteRange(range: KeyRange): Promise<void> {
    const batch = this.batch();
    for (const [key] of walk(this.disk.pairs, range)) batch.delete(key);
    await this.write(batch, { sync: false });
  }

  snapshot(): EngineSnapshot {
    checkAttached(this.disk, this.#generation);
    const snapshot = new MemorySnapshot(this.disk.freeze(), () => checkAttached(this.disk, this.#generation));
    return this.integrity.guardSnapshot(snapshot);
  }

  async approximateSize(range: KeyRange): Promise<number> {
    checkAttached(this.disk, this.#generation);
    let bytes = 0;
    for (const [key, value] of walk(this.disk.pairs, range)) bytes += key.length + value.length;
    return bytes;
  }

  async close(): Promise<void> {
    this.disk.detach(this.#generation);
  }

  #checkWritable(): void {
    checkAttached(this.disk, this.#generation);
    if (this.#hasFailed) throw new EngineError('engineFailed', 'an earlier write failed; open the engine again');
  }
}

function checkAttached(disk: MemoryDisk, generation: number): void {
  if (!disk.isAttached(generation)) throw new EngineError('engineClosed', 'the engine is closed');
}
