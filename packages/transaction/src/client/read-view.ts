import { compareKeys } from '@flotilla/region';
import { type DataCodec, type DataInput, toBytes } from './data-codec.ts';
import type { Patience } from './patience.ts';
import type { ReadSet } from './read-set.ts';
import { sideBySide } from './side-by-side.ts';
import type { BytePair, ByteRange, SnapshotReader } from './snapshot-reader.ts';
import { TransactionError } from './transaction-error.ts';
import type { WriteBuffer } from './write-buffer.ts';

/** A key with its value. */
export interface Pair<Data> {
  readonly key: Data;
  readonly value: Data;
}

/** Which pairs a scan passes, and from which side. */
export interface ScanOptions {
  /** The first key, included; the very first unless given. */
  readonly start?: DataInput | undefined;
  /** Where the range ends, excluded; the end of all keys unless given. */
  readonly end?: DataInput | undefined;
  /** The most pairs; all unless given. */
  readonly limit?: number | undefined;
  /** From the end backwards. */
  readonly reverse?: boolean | undefined;
}

/** Reads one snapshot of the cluster. */
export interface ReadView<Data> {
  /** The value of a key; `undefined` when there is none. An empty value is a value. */
  get(key: DataInput): Promise<Data | undefined>;
  /** The values of keys, in the keys' order. */
  getMany(keys: readonly DataInput[]): Promise<(Data | undefined)[]>;
  /** Pairs in key order, read as they are asked for. */
  scan(options?: ScanOptions): AsyncIterable<Pair<Data>>;
}

/** The dependencies of a view. */
export interface ViewOptions {
  readonly patience: () => Patience;
  /** The reader's own writes, which it sees. */
  readonly writes?: WriteBuffer | undefined;
  /** Takes note of what is read. */
  readonly reads?: ReadSet | undefined;
  /** Runs what may fail. */
  readonly guard: <T>(work: () => Promise<T>) => Promise<T>;
}

/** Pairs that the first request of a scan asks for, where the caller does not say how many it wants. */
const firstPagePairs = 64;

const maxReadsUnderWay = 256;

/** Reads a snapshot together with the reader's own writes. */
export class ViewReader<Data> implements ReadView<Data> {
  readonly #reader: SnapshotReader;
  readonly #codec: DataCodec<Data>;
  readonly #options: ViewOptions;

  constructor(reader: SnapshotReader, codec: DataCodec<Data>, options: ViewOptions) {
    this.#reader = reader;
    this.#codec = codec;
    this.#options = options;
  }

  async get(data: DataInput): Promise<Data | undefined> {
    const { guard, patience, reads, writes } = this.#options;
    const key = toBytes('key', data);
    const own = writes?.get(key);
    let value = own?.value;
    if (own === undefined) {
      if (key.length === 0) throw new TransactionError('invalidArgument', 'key: empty, at least 1 byte is needed');
      reads?.addKey(key);
      value = await guard(() => this.#reader.get(key, patience()));
    }
    return value === undefined ? undefined : this.#codec.decode(value);
  }

  async getMany(keys: readonly DataInput[]): Promise<(Data | undefined)[]> {
    const values = new Array<Data | undefined>(keys.length);
    await sideBySide([...keys], maxReadsUnderWay, async (key, position) => {
      values[position] = await this.get(key);
    });
    return values;
  }

  async *scan(options: ScanOptions = {}): AsyncGenerator<Pair<Data>> {
    const { reads } = this.#options;
    const range = rangeOf(options);
    const limit = options.limit ?? Number.POSITIVE_INFINITY;
    let count = 0;
    let last: Uint8Array | undefined;
    let isWhole = false;
    if (limit === 0) return;
    try {
      for await (const { key, value } of this.#merged(range, limit)) {
        count += 1;
        last = key;
        yield { key: this.#codec.decode(key), value: this.#codec.decode(value) };
        if (count >= limit) return;
      }
      isWhole = true;
    } finally {
      // Also where the caller has left its loop.
      if (reads !== undefined && (isWhole || last !== undefined)) noteScan(reads, range, isWhole ? undefined : last);
    }
  }

  /** The snapshot's pairs with the own writes in their places. */
  async *#merged(range: ByteRange, limit: number): AsyncGenerator<BytePair> {
    const { guard, patience, writes } = this.#options;
    const own = writes?.within(range) ?? [][Symbol.iterator]();
    const isBefore = (left: Uint8Array, right: Uint8Array): boolean => {
      const order = compareKeys(left, right);
      return range.isReverse ? order > 0 : order < 0;
    };
    const firstPairs = Number.isFinite(limit) ? limit + Math.min(limit, writes?.size ?? 0) : firstPagePairs;
    const pages = this.#reader.scan(range, patience, firstPairs);
    let write = own.next();
    while (true) {
      const page = await guard(() => pages.next());
      if (page.done === true) break;
      for (const pair of page.value) {
        while (write.done !== true && isBefore(write.value.key, pair.key)) {
          if (write.value.value !== undefined) yield write.value as BytePair;
          write = own.next();
        }
        const isOwn = write.done !== true && compareKeys(write.value.key, pair.key) === 0;
        if (!isOwn) yield pair;
      }
    }
    for (; write.done !== true; write = own.next()) {
      if (write.value.value !== undefined) yield write.value as BytePair;
    }
  }
}

/** A scan that was ended early has read no further than its last pair. */
function noteScan(reads: ReadSet, { end, isReverse, start }: ByteRange, last: Uint8Array | undefined): void {
  if (last === undefined) reads.addRange(start, end);
  else if (isReverse) reads.addRange(last, end);
  else reads.addRange(start, Buffer.concat([last, Buffer.of(0)]));
}

function rangeOf({ end, limit, reverse, start }: ScanOptions): ByteRange {
  if (limit !== undefined && (!Number.isSafeInteger(limit) || limit < 0)) {
    throw new TransactionError('invalidArgument', `limit: must be a whole number of at least 0, got ${String(limit)}`);
  }
  return {
    start: start === undefined ? new Uint8Array(0) : toBytes('start', start),
    end: end === undefined ? undefined : toBytes('end', end),
    isReverse: reverse === true,
  };
}
