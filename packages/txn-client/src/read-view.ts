import { prefixEnd } from '@flotilla/region';
import { optionCheck, rangeFlawOf, runBounded, withOwnBytes } from '@flotilla/runtime';
import type { BytePair } from './byte-pair.ts';
import type { CallTime } from './call-time.ts';
import type { TransactionConfig } from './config.ts';
import { type DataCodec, type DataInput, toKey } from './data-codec.ts';
import { FoundEntries } from './found-entries.ts';
import type { FoundKeys } from './found-keys.ts';
import { MergedScan } from './merged-scan.ts';
import type { ReadSet } from './read-set.ts';
import type { ByteRange, SnapshotReader } from './snapshot-reader.ts';
import { TransactionError } from './transaction-error.ts';
import { type BufferedWrite, checkKeySize, type WriteBuffer } from './write-buffer.ts';

/** A key with its value. */
export interface Pair<Data> {
  readonly key: Data;
  readonly value: Data;
}

/** Which pairs a scan passes, and from which side. */
export interface ScanOptions {
  /** Selects the keys that begin with this prefix, in the place of `start` and `end`. */
  readonly prefix?: DataInput | undefined;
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
  readonly config: TransactionConfig;
  /** Begins the time of a call. */
  readonly time: () => CallTime;
  /** The reader's own writes, which it sees. */
  readonly writes?: WriteBuffer | undefined;
  /** Takes note of what is read. */
  readonly reads?: ReadSet | undefined;
  /** Takes note of the keys that reads have found. */
  readonly found?: FoundKeys | undefined;
  /** Runs what may fail. */
  readonly guard: <T>(work: () => Promise<T>) => Promise<T>;
}

/** A key to read, with the reader's own write to it at the time of the call. */
interface Lookup {
  readonly key: Uint8Array;
  readonly own: BufferedWrite | undefined;
}

const checkOptionsOf = {
  get: optionCheck<object>('tx.get', {}),
  getMany: optionCheck<object>('tx.getMany', {}),
  scan: optionCheck<ScanOptions>('tx.scan', { prefix: true, start: true, end: true, limit: true, reverse: true }),
};

/** Pairs that the first request of a scan asks for, where the caller does not say how many it wants. */
const firstPagePairs = 64;

/** The most keys that one call reads at a time. */
export const maxReadsUnderWay = 256;

/** Reads a snapshot together with the reader's own writes. */
export class ViewReader<Data> implements ReadView<Data> {
  #reader: SnapshotReader;
  readonly #codec: DataCodec<Data>;
  readonly #options: ViewOptions;
  /** Only a reader with writes commits, and so keeps them. */
  readonly #entries: FoundEntries | undefined;

  constructor(reader: SnapshotReader, codec: DataCodec<Data>, options: ViewOptions) {
    this.#reader = reader;
    this.#codec = codec;
    this.#options = options;
    this.#entries = options.writes && new FoundEntries();
  }

  async get(data: DataInput, options?: unknown): Promise<Data | undefined> {
    checkOptionsOf.get(options);
    return this.#read(this.#lookUp(data));
  }

  async getMany(keys: readonly DataInput[], options?: unknown): Promise<(Data | undefined)[]> {
    checkOptionsOf.getMany(options);
    if (!Array.isArray(keys))
      throw new TransactionError('invalidArgument', `keys: must be an array, got ${typeof keys}`);
    const pairs = await this.readPairs(Array.from(keys, (key) => this.#lookUp(key).key));
    return pairs.map((pair) => pair && this.#codec.decode(pair.value));
  }

  scan(options?: ScanOptions): AsyncGenerator<Pair<Data>> {
    return this.scanOwn(ownScanOptions(options));
  }

  /** Scans by options that `ownScanOptions` has made. */
  async *scanOwn(options: ScanOptions): AsyncGenerator<Pair<Data>> {
    for await (const { key, value } of this.scanPairs(rangeOf(options), options.limit)) {
      yield { key: this.#codec.decode(key), value: this.#codec.decode(value) };
    }
  }

  /** Scans keys as they are stored. */
  async *scanPairs(range: ByteRange, limit: number = Number.POSITIVE_INFINITY): AsyncGenerator<BytePair> {
    for await (const run of this.scanRuns(range, limit)) for (const pair of run) yield pair;
  }

  /**
   * As `scanPairs`, in runs that cost no promise for each pair. A run has to be read to its end before the next is asked for. A pair counts as
   * read, and the reader's own writes take their places, only as the caller takes them.
   */
  async *scanRuns(range: ByteRange, limit: number): AsyncGenerator<Iterable<BytePair>> {
    if (limit === 0) return;
    const { found, guard, reads, time, writes } = this.#options;
    found?.addAll();
    const scan = new MergedScan(range, limit, writes);
    reads?.addScan(scan.progress);
    const firstPairs = Number.isFinite(limit) ? limit + Math.min(limit, writes?.size ?? 0) : firstPagePairs;
    const pages = this.#reader.scan(range, time, firstPairs);
    while (!scan.isAtLimit) {
      const page = await guard(() => pages.next());
      yield page.done === true ? scan.rest() : scan.merge(page.value);
      if (page.done === true) return;
    }
  }

  /** The first `limit` pairs of a range. The page with which a snapshot has begun costs no further step. */
  readPage(range: ByteRange, limit: number): readonly BytePair[] | Promise<readonly BytePair[]> {
    const { reads, writes } = this.#options;
    const first = reads === undefined && writes === undefined ? this.#reader.takeFirstPage(range, limit) : undefined;
    return first ?? this.#gather(range, limit);
  }

  async #gather(range: ByteRange, limit: number): Promise<BytePair[]> {
    const page: BytePair[] = [];
    for await (const run of this.scanRuns(range, limit)) for (const pair of run) page.push(pair);
    return page;
  }

  /** Reads a later snapshot from now on. All that was read, and the ranges of the scans under way, have to be the same in both. */
  moveTo(reader: SnapshotReader): void {
    this.#reader = reader;
  }

  /** The reader's own writes; a snapshot has none. */
  get ownWrites(): WriteBuffer | undefined {
    return this.#options.writes;
  }

  /** @deprecated The key of the first get that went to a store. Kept for programs written against 0.5. */
  get firstKey(): Uint8Array | undefined {
    return this.#reader.firstKey;
  }

  /** An entry as the snapshot has it, if this reader has read the entry and still has it. */
  foundEntry(key: Uint8Array): BytePair | undefined {
    return this.#entries?.get(key);
  }

  /** Reads keys as they are stored. */
  async readPairs(keys: readonly Uint8Array[]): Promise<(BytePair | undefined)[]> {
    const { found, reads, time: timeOfCall, writes } = this.#options;
    const pairs = new Array<BytePair | undefined>(keys.length);
    const lookups: (Lookup & { readonly position: number })[] = [];
    for (let position = 0; position < keys.length; position += 1) {
      const key = keys[position] as Uint8Array;
      const own = writes?.get(key);
      const pair = own === undefined ? this.#reader.takeFollowed(key) : undefined;
      if (pair === undefined) lookups.push({ key, own, position });
      else {
        reads?.addKey(key);
        found?.add(key);
        this.#entries?.add(pair);
        pairs[position] = pair;
      }
    }
    const time = timeOfCall();
    if (lookups.length === 0) return pairs;
    await runBounded(lookups, maxReadsUnderWay, async (lookup) => {
      const pair = await this.#readPair(lookup, time.renewed());
      if (pair !== undefined) found?.add(lookup.key);
      if (pair !== undefined && lookup.own === undefined) this.#entries?.add(pair);
      pairs[lookup.position] = pair;
    });
    return pairs;
  }

  #lookUp(data: DataInput): Lookup {
    const key = toKey('key', data);
    checkKeySize(key, this.#options.config);
    return { key, own: this.#options.writes?.get(key) };
  }

  async #read(lookup: Lookup): Promise<Data | undefined> {
    const pair = await this.#readPair(lookup, this.#options.time());
    return pair && this.#codec.decode(pair.value);
  }

  #readPair({ key, own }: Lookup, time: CallTime): Promise<BytePair | undefined> | BytePair | undefined {
    const { guard, reads } = this.#options;
    if (own !== undefined) return own.value && { key, value: own.value };
    reads?.addKey(key);
    return guard(() => this.#reader.getPair(key, time));
  }
}

/** The options of a scan as they are when it is called. Its generator reads them only when the first pair is asked for. */
export function ownScanOptions(options: ScanOptions | undefined): ScanOptions {
  const flaw = rangeFlawOf(options);
  if (flaw !== undefined) throw new TransactionError('invalidArgument', `scan: ${flaw}`);
  checkOptionsOf.scan(options);
  const { end, limit, prefix, reverse, start } = options ?? {};
  return withOwnBytes({ end, limit, prefix, reverse, start });
}

function rangeOf({ end, limit, prefix, reverse, start }: ScanOptions): ByteRange {
  if (limit !== undefined && (!Number.isSafeInteger(limit) || limit < 0)) {
    throw new TransactionError('invalidArgument', `limit: must be a whole number of at least 0, got ${String(limit)}`);
  }
  const isReverse = reverse === true;
  if (prefix !== undefined) {
    if (start !== undefined || end !== undefined) {
      throw new TransactionError('invalidArgument', 'prefix: cannot be combined with start or end');
    }
    const first = toKey('prefix', prefix);
    const after = prefixEnd(first);
    return { start: first, end: after.length === 0 ? undefined : after, isReverse };
  }
  return {
    start: start === undefined ? new Uint8Array(0) : toKey('start', start),
    end: end === undefined ? undefined : toKey('end', end),
    isReverse,
  };
}
