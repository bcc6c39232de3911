import { hasEnd } from './byte-order.ts';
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
import { defaultEngineLimits, type EngineLimits } from './engine-limits.ts';
import type { Level } from './level.ts';
import { toEngineError } from './level-failure.ts';
import { LevelSnapshot } from './level-snapshot.ts';
import type { LevelView, SliceOptions } from './level-view.ts';
import { OperationBatch } from './write-batch.ts';

/** No key of the layout begins with this many 0xff bytes; LevelDB wants an end where the key space has none. */
export const keySpaceEnd: Uint8Array = new Uint8Array(64).fill(0xff);
const everything: readonly KeyRange[] = [{ start: new Uint8Array(0) }];

/** The common part of engines over LevelDB. Reads of more than one key go through a {@link LevelView}. */
export abstract class ViewEngine<Source extends Pick<Level, 'location' | 'approximateSize'> = Level> implements Engine {
  protected readonly level: Source;
  protected readonly limits: EngineLimits;

  constructor(level: Source, limits: EngineLimits = defaultEngineLimits) {
    this.limits = limits;
    this.level = level;
  }

  get path(): string | undefined {
    return this.level.location;
  }

  abstract getSync(key: Uint8Array): Uint8Array | undefined;
  abstract get(key: Uint8Array): Promise<Uint8Array | undefined>;
  abstract write(batch: WriteBatch, options: WriteOptions): Promise<void>;
  abstract close(): Promise<void>;
  /** The database as it is now, for readers of some ranges; until `closeView`, which may be called again. */
  protected abstract openView(ranges: readonly KeyRange[]): LevelView;
  protected abstract closeView(view: LevelView): void;

  getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    return Promise.all(keys.map((key) => this.get(key)));
  }

  scan(options: ScanOptions): Promise<KeyValue[]> {
    return this.#scan(options);
  }

  /** Apart from `scan`, which a subclass may refuse for a damaged range that `deleteRange` still has to clear. */
  async #scan(options: ScanOptions & SliceOptions): Promise<KeyValue[]> {
    const view = this.openView([options]);
    try {
      return await view.scan(options);
    } finally {
      this.closeView(view);
    }
  }

  async *iterate(options: IterateOptions, batchSize?: number): AsyncIterable<KeyValue[]> {
    const view = this.openView([options]);
    try {
      if (options.mayChange !== true) return yield* view.iterateOnce(options, batchSize);
      for await (const pairs of view.iterate(options, batchSize)) {
        // Only now, because another thread's view learns of the pending writes with its first read.
        this.closeView(view);
        yield pairs;
      }
    } finally {
      this.closeView(view);
    }
  }

  batch(): WriteBatch {
    return new OperationBatch();
  }

  async deleteRange({ start, end }: KeyRange): Promise<void> {
    for (let next = start; ;) {
      const pairs = await this.#scan({ start: next, end, limit: this.limits.deletesPerBatch, keysOnly: true });
      const last = pairs.at(-1);
      if (last === undefined) return;
      const batch = this.batch();
      for (const { key } of pairs) batch.delete(key);
      await this.write(batch, { sync: false, isBulk: true });
      next = last.key;
    }
  }

  snapshot(ranges: readonly KeyRange[] = everything): EngineSnapshot {
    const view = this.openView(ranges);
    return new LevelSnapshot(view, () => this.closeView(view));
  }

  async approximateSize({ start, end }: KeyRange): Promise<number> {
    try {
      return await this.level.approximateSize(start, hasEnd(end) ? end : keySpaceEnd);
    } catch (error) {
      throw toEngineError(error, 'measuring a range', this.path);
    }
  }
}
