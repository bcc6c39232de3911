import { successorOf } from '@flotilla/region';
import { hasEnd } from './byte-order.ts';
import { DiskWork } from './disk-work.ts';
import type { Level } from './level.ts';
import { toEngineError } from './level-failure.ts';
import type { PageOptions } from './level-page.ts';
import type { CurrentReader, Slice, SliceLimit, SliceOptions } from './level-view.ts';
import type { OverwrittenKeys } from './overwritten-keys.ts';
import type { SnapshotEpochs } from './snapshot-epochs.ts';

type Mutable<Fields> = { -readonly [Name in keyof Fields]: Fields[Name] };

/** Reads LevelDB as it is, with snapshots that are as short as a read and that the epochs know of. */
export class LevelReader implements CurrentReader {
  readonly #level: Level;
  readonly #epochs: SnapshotEpochs;
  readonly #diskWork: DiskWork;
  readonly #overwritten: OverwrittenKeys | undefined;

  constructor(
    level: Level,
    epochs: SnapshotEpochs,
    diskWork: DiskWork = new DiskWork(),
    overwritten?: OverwrittenKeys,
  ) {
    this.#overwritten = overwritten;
    this.#diskWork = diskWork;
    this.#level = level;
    this.#epochs = epochs;
  }

  get path(): string | undefined {
    return this.#level.location;
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    try {
      return this.#level.getSync(key);
    } catch (error) {
      throw toEngineError(error, 'reading a key', this.path);
    }
  }

  async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    const [value] = await this.getMany([key]);
    return value;
  }

  async getMany(keys: Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    const operation = this.#diskWork.beginRead();
    try {
      return await this.#epochs.during(() => this.#level.getMany(keys));
    } catch (error) {
      throw toEngineError(error, 'reading keys', this.path);
    } finally {
      this.#diskWork.endRead(operation);
    }
  }

  readSlice(options: SliceOptions, limit: SliceLimit): Promise<Slice> {
    // A damaged range has to be read without its values.
    const key = options.keysOnly === true ? undefined : this.#overwritten?.firstIn(options);
    return key === undefined ? this.#iterate(options, limit) : this.#readUpTo(key, options, limit);
  }

  /**
   * Reads a slice that ends with an overwritten key at the latest, and never steps over that key's values. The pairs on the way are read
   * forwards in both directions, since a step back onto a key passes all its values.
   */
  async #readUpTo(key: Uint8Array, options: SliceOptions, limit: SliceLimit): Promise<Slice> {
    const { end, reverse, start } = options;
    const [below, above] = [
      { start, end: key },
      { start: successorOf(key), end },
    ];
    const near = await this.#iterate(reverse === true ? above : below, limit);
    // The slice is full before it reaches the key.
    if (!near.isLast) return reverse === true ? this.#iterate(options, limit) : near;
    const pairs = reverse === true ? near.pairs.reverse() : near.pairs;
    const value = this.getSync(key);
    if (value !== undefined) pairs.push({ key, value });
    if (pairs.length > 0) return { pairs, isLast: false };
    return this.readSlice({ ...(reverse === true ? below : above), reverse }, limit);
  }

  async #iterate(options: SliceOptions, limit: SliceLimit): Promise<Slice> {
    const operation = this.#diskWork.beginRead();
    const epoch = this.#epochs.enter();
    try {
      const { isLast, pairs } = await this.#level.readPage(pageOptionsOf(options, limit), limit.pairs);
      return { pairs: pairs.map(({ 0: key, 1: value }) => ({ key, value })), isLast };
    } catch (error) {
      throw toEngineError(error, 'reading a range', this.path);
    } finally {
      this.#epochs.leave(epoch);
      this.#diskWork.endRead(operation);
    }
  }
}

function pageOptionsOf({ end, keysOnly, reverse, start }: SliceOptions, limit: SliceLimit): PageOptions {
  const options: Mutable<PageOptions> = {
    gte: start,
    reverse: reverse === true,
    values: keysOnly !== true,
    highWaterMarkBytes: limit.bytes,
  };
  if (hasEnd(end)) options.lt = end;
  return options;
}
