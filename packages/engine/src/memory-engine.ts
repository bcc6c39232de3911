import { copyBytes, unpooled } from '@flotilla/runtime';
import { walk } from './byte-map.ts';
import { DiskWork } from './disk-work.ts';
import type {
  Engine,
  EngineSnapshot,
  IterateOptions,
  KeyRange,
  KeyValue,
  ScanOptions,
  WriteBatch,
  WriteOptions,
} from './engine.ts';
import { EngineError } from './engine-error.ts';
import { MemoryIntegrity } from './integrity/memory-integrity.ts';
import { MemoryDisk } from './memory-disk.ts';
import { TreeReader } from './tree-reader.ts';
import { OperationBatch } from './write-batch.ts';

/**
 * An engine in memory, over a simulated disk: what is synced survives `disk.crash()`, the rest does not. A write is
 * visible to readers before it is durable.
 */
export class MemoryEngine extends TreeReader<Uint8Array> implements Engine {
  declare readonly path: undefined;
  readonly disk: MemoryDisk;
  readonly integrity: MemoryIntegrity;
  readonly diskWork: DiskWork = new DiskWork();
  readonly #generation: number;
  #hasFailed = false;

  /** @throws {EngineError} with code `engineLocked` while another engine uses the disk. */
  constructor(disk: MemoryDisk = new MemoryDisk()) {
    const generation = disk.attach();
    const tree = () => {
      checkAttached(disk, generation);
      return disk.pairs;
    };
    super({ path: undefined, tree, read: copyBytes });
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
    const consumed = OperationBatch.consume(batch);
    this.#checkWritable();
    const operation = this.diskWork.begin();
    try {
      if (consumed.count > 0) this.disk.write(withUnpooledBytes(consumed));
      if (options.sync) await this.disk.sync();
    } catch (error) {
      this.#hasFailed = true;
      throw error;
    } finally {
      this.diskWork.end(operation);
    }
  }

  async deleteRange(range: KeyRange): Promise<void> {
    const batch = this.batch();
    for (const [key] of walk(this.disk.pairs, range)) batch.delete(key);
    await this.write(batch, { sync: false });
  }

  override snapshot(): EngineSnapshot {
    return this.integrity.guardSnapshot(super.snapshot());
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

/** The disk keeps the bytes of a batch for as long as their keys exist. */
function withUnpooledBytes(batch: OperationBatch): OperationBatch {
  const own = new OperationBatch();
  batch.replay({
    put: (key, value) => own.put(unpooled(key), unpooled(value)),
    delete: (key) => own.delete(unpooled(key)),
  });
  return own;
}

function checkAttached(disk: MemoryDisk, generation: number): void {
  if (!disk.isAttached(generation)) throw new EngineError('engineClosed', 'the engine is closed');
}
