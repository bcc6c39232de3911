import { types } from 'node:util';
import type { flotillapb } from '@flotilla/protocol';
import { copyBytes, rangeFlawOf, runBounded, unpooled, withOwnBytes } from '@flotilla/runtime';
import { takeBackupSnapshot } from './backup-snapshot.ts';
import type { BackupSnapshot } from './backup-snapshot-reader.ts';
import type { Items } from './batch-cutter.ts';
import type { CallOptions } from './call-deadline.ts';
import { InvalidArgumentError } from './client-error.ts';
import { type RawClientConfig, resolveRawClientConfig } from './config.ts';
import { type DeletedRange, type DeleteRangeOptions, deleteRange } from './delete-range.ts';
import { type KeyOperation, KeyRequest, keyResultOf } from './key-request.ts';
import { KeySpace } from './key-space.ts';
import { type BatchOptions, checkOptionsOf, type RawCallOptions, scanBounds } from './raw-options.ts';
import { type ScanOptions, scanPages } from './raw-scan.ts';
import { RegionBatcher, type Write } from './region-batch.ts';
import { fetchRegionHash, type RegionHashReport } from './region-hash.ts';
import { type ClusterReach, createRouting, type Routing } from './routing.ts';
import type { Pair, ScanRange } from './scan-range.ts';
import type { StoreCallParts } from './store-channels.ts';
import { fetchStoreReports, type StoreReport } from './store-report.ts';
import { writeMany } from './write-many.ts';

/** The dependencies of a client. */
export interface RawClientOptions extends ClusterReach {
  readonly config?: Partial<RawClientConfig>;
}

/**
 * Reads and writes single keys of a cluster, and scans them. Every call rejects with a `ClientError` of a stable `code`;
 * a write that rejects with any code but `outcomeUnknown` certainly took no effect.
 *
 * Keys, values and the bounds of scans are copied when a call is made, so that the caller may reuse its buffers at once. The bytes that
 * a call returns belong to the caller.
 */
export interface RawClient {
  /** The key's value; `undefined` when there is none. An empty value is a value. */
  get(key: Uint8Array, options?: RawCallOptions): Promise<Uint8Array | undefined>;
  /** Resolves once the value survives the loss of any minority of stores. */
  put(key: Uint8Array, value: Uint8Array, options?: RawCallOptions): Promise<void>;
  /** Resolves once the key is gone, whether or not it was there. */
  delete(key: Uint8Array, options?: RawCallOptions): Promise<void>;
  /**
   * Pairs in key order over all regions, descending with `reverse`, read at most one page ahead of the caller. Each answer of a region is
   * consistent in itself; pairs of different answers may be of different times.
   */
  scan(range?: ScanRange, options?: ScanOptions): AsyncIterable<Pair>;
  /** The same pairs in arrays as the regions answer, which is faster for many. The pairs of an array may share their memory. */
  scanPages(range?: ScanRange, options?: ScanOptions): AsyncIterable<Pair[]>;
  /** The values of keys, in the keys' order. Rejects with the first error. */
  getMany(keys: readonly Uint8Array[], options?: BatchOptions): Promise<(Uint8Array | undefined)[]>;
  /**
   * Puts pairs, in batches of up to `maxBatchWrites` and `maxBatchBytes`, each of which a region writes at once. Pairs with the
   * same key are put in their order, others in any. Begins no more batches after a failure. Resolves with how many there were.
   * The pairs of an array or a set are copied when the call is made, and those of other sources as each is read.
   *
   * @throws {BatchIncompleteError} that tells which failed; by then nothing is under way.
   */
  putMany(pairs: Items<Pair>, options?: BatchOptions): Promise<number>;
  /** Deletes keys as `putMany` puts pairs. */
  deleteMany(keys: Items<Uint8Array>, options?: BatchOptions): Promise<number>;
  /**
   * Deletes the keys of a range, batch by batch, and resolves with their number. It needs the permissions to read and to write the whole
   * range. The deletion is not atomic: a key that is put meanwhile may stay or go, and after a failure a part of the range is left, which
   * another call deletes. When the signal aborts, the batches under way are finished, so `onProgress` hears of every deleted key.
   */
  deleteRange(range: DeletedRange, options?: DeleteRangeOptions): Promise<number>;
  /** The status of every store, or for one that does not answer the reason. */
  storeReports(options?: CallOptions): Promise<readonly StoreReport[]>;
  /** One store's hash of a region. `compute` makes every replica compute it anew, and must be sent to the region's leader. */
  regionHash(storeId: number, request: flotillapb.RegionHashRequest, options?: CallOptions): Promise<RegionHashReport>;
  /** Everything in the cluster as of one moment, for which writes wait a moment. Has to be closed. */
  takeCut(options?: CallOptions): Promise<BackupSnapshot>;
  /** Ends the connections; what is under way rejects. */
  close(): Promise<void>;
}

/**
 * A client of the cluster that `schedulerClient` knows.
 *
 * @throws {RawClientConfigError} with code `invalidConfig`.
 */
export function createRawClient(options: RawClientOptions): RawClient {
  return new RoutingRawClient(options);
}

class RoutingRawClient implements RawClient {
  readonly #config: RawClientConfig;
  readonly #space: KeySpace;
  readonly #routing: Routing;
  readonly #batcher: RegionBatcher;
  readonly #parts: StoreCallParts;

  constructor(options: RawClientOptions) {
    const { runtime, schedulerClient } = options;
    const config = resolveRawClientConfig(options.config);
    this.#config = config;
    this.#space = new KeySpace(config.keyPrefix);
    this.#routing = createRouting({ ...options, config });
    const { caller, channels, directory } = this.#routing;
    this.#batcher = new RegionBatcher({ caller, directory, config });
    this.#parts = { schedulerClient, channels, config, runtime };
  }

  get(userKey: Uint8Array, options?: RawCallOptions): Promise<Uint8Array | undefined> {
    return this.#run('get', userKey, undefined, options);
  }

  put(userKey: Uint8Array, value: Uint8Array, options?: RawCallOptions): Promise<void> {
    return this.#run('put', userKey, value, options) as Promise<undefined>;
  }

  delete(userKey: Uint8Array, options?: RawCallOptions): Promise<void> {
    return this.#run('delete', userKey, undefined, options) as Promise<undefined>;
  }

  /** Not an async function, which would add promises to every call. */
  #run(
    name: KeyOperation,
    userKey: Uint8Array,
    value: Uint8Array | undefined,
    given: RawCallOptions | undefined,
  ): Promise<Uint8Array | undefined> {
    try {
      const options = checkOptionsOf[name](given ?? undefined);
      const key = this.#inner(userKey);
      const own = name === 'put' ? this.#ownValue(value as Uint8Array) : undefined;
      return this.#send(new KeyRequest(name, key, options?.columnFamily, own), options ?? undefined);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  #send(request: KeyRequest, options: CallOptions | undefined): Promise<Uint8Array | undefined> {
    return this.#routing.caller.admitAndCall(keyResultOf, request, options);
  }

  scan(range?: ScanRange, options?: ScanOptions): AsyncGenerator<Pair> {
    return pairsOf(this.scanPages(range, options));
  }

  /** Not a generator, which would look at the bounds only when its first page is asked for. */
  scanPages(range?: ScanRange, given: ScanOptions = {}): AsyncGenerator<Pair[]> {
    const flaw = rangeFlawOf(range, scanBounds);
    if (flaw !== undefined) throw new InvalidArgumentError(`scan: ${flaw}`);
    const options = checkOptionsOf.scan(given ?? undefined);
    const { start, end, limit, reverse } = range ?? {};
    return this.#pages(withOwnBytes({ start, end, limit, reverse }), options ?? {});
  }

  async *#pages(range: ScanRange, options: ScanOptions): AsyncGenerator<Pair[]> {
    checkScan(range, this.#config);
    const { timers } = this.#parts.runtime;
    const pages = scanPages(this.#routing.caller, this.#config, this.#space.innerRange(range), options, timers);
    for await (const page of pages) yield this.#space.outerPairs(page);
  }

  async getMany(keys: readonly Uint8Array[], given: BatchOptions = {}): Promise<(Uint8Array | undefined)[]> {
    const options = checkOptionsOf.getMany(given);
    const innerKeys = [...keys].map((key) => this.#inner(key));
    const values = new Array<Uint8Array | undefined>(innerKeys.length).fill(undefined);
    await runBounded(innerKeys, concurrencyOf(options, this.#config.batchConcurrency), async (key, index) => {
      values[index] = await this.#send(new KeyRequest('get', key, options.columnFamily), options);
    });
    return values;
  }

  async putMany(pairs: Items<Pair>, given: BatchOptions = {}): Promise<number> {
    const options = checkOptionsOf.putMany(given);
    return this.#writeMany(pairs, options, ({ key, value }) => {
      return { key: this.#inner(key), value: this.#ownValue(value) };
    });
  }

  async deleteMany(keys: Items<Uint8Array>, given: BatchOptions = {}): Promise<number> {
    const options = checkOptionsOf.deleteMany(given);
    return this.#writeMany(keys, options, (key) => {
      return { key: this.#inner(key), value: undefined };
    });
  }

  deleteRange(range: DeletedRange, options?: DeleteRangeOptions): Promise<number> {
    return deleteRange(this, range, options);
  }

  async storeReports(given: CallOptions = {}): Promise<readonly StoreReport[]> {
    const options = checkOptionsOf.storeReports(given);
    return fetchStoreReports(this.#parts, options);
  }

  async regionHash(
    storeId: number,
    request: flotillapb.RegionHashRequest,
    given: CallOptions = {},
  ): Promise<RegionHashReport> {
    const options = checkOptionsOf.regionHash(given);
    return fetchRegionHash(this.#parts, storeId, request, options);
  }

  async takeCut(given: CallOptions = {}): Promise<BackupSnapshot> {
    const options = checkOptionsOf.takeCut(given);
    return takeBackupSnapshot(this.#parts, options);
  }

  async close(): Promise<void> {
    this.#routing.close();
  }

  /** A copy of a key, as the cluster has it. @throws {InvalidArgumentError} for an empty key, or one that is too long. */
  #inner(userKey: Uint8Array): Uint8Array {
    checkKey(userKey, this.#config);
    const inner = this.#space.inner(userKey);
    return inner === userKey ? copyBytes(inner) : inner;
  }

  /** A copy of a value. @throws {InvalidArgumentError} for one that is too long. */
  #ownValue(value: Uint8Array): Uint8Array {
    checkSize('value', value, this.#config.maxValueBytes);
    return copyBytes(value);
  }

  #writeMany<Item>(items: Items<Item>, options: BatchOptions, toWrite: (item: Item) => Write): Promise<number> {
    const concurrency = concurrencyOf(options, this.#config.writeBatchConcurrency);
    const parts = { batcher: this.#batcher, config: this.#config, timers: this.#parts.runtime.timers };
    return writeMany(items, toWrite, { ...options, concurrency }, parts);
  }
}

async function* pairsOf(pages: AsyncIterable<readonly Pair[]>): AsyncGenerator<Pair> {
  for await (const page of pages)
    for (const { key, value } of page) yield { key: unpooled(key), value: unpooled(value) };
}

function checkKey(key: Uint8Array, config: RawClientConfig): void {
  if (key.length === 0) throw new InvalidArgumentError('key: empty, at least 1 byte is needed');
  checkSize('key', key, config.maxKeyBytes);
}

function checkScan(range: ScanRange, config: RawClientConfig): void {
  if (range.start !== undefined) checkSize('start', range.start, config.maxKeyBytes + 1);
  const { limit = 0 } = range;
  if (!Number.isSafeInteger(limit) || limit < 0) {
    throw new InvalidArgumentError(`limit: must be a whole number of at least 0, got ${String(limit)}`);
  }
}

function concurrencyOf(batch: BatchOptions, otherwise: number): number {
  const concurrency = batch.concurrency ?? otherwise;
  if (!Number.isSafeInteger(concurrency) || concurrency < 1) {
    throw new InvalidArgumentError(`concurrency: must be a whole number of at least 1, got ${String(concurrency)}`);
  }
  return concurrency;
}

function checkSize(field: string, bytes: Uint8Array, limit: number): void {
  if (!types.isUint8Array(bytes)) throw new InvalidArgumentError(`${field}: must be a Uint8Array`);
  if (bytes.length > limit) throw new InvalidArgumentError(`${field}: ${bytes.length} bytes, the limit is ${limit}`);
}
