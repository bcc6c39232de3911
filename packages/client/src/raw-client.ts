import { type flotillapb, kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { copyBytes, type Runtime, withOwnBytes } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import type { Items } from './batch-cutter.ts';
import { runBounded } from './bounded-batch.ts';
import type { CallOptions } from './call-deadline.ts';
import { InvalidArgumentError, RejectedError } from './client-error.ts';
import { type ClusterCut, takeClusterCut } from './cluster-cut.ts';
import { type RawClientConfig, resolveRawClientConfig } from './config.ts';
import { type DeletedRange, type DeleteRangeOptions, deleteRange } from './delete-range.ts';
import { DirectCalls, type DirectCallsOptions } from './direct-calls.ts';
import { GrpcStoreChannels } from './grpc-store-channels.ts';
import { KeySpace } from './key-space.ts';
import type { LocalStore } from './local-store.ts';
import { type BatchOptions, checkOptionsOf, type RawCallOptions } from './raw-options.ts';
import { type ScanOptions, scanPages } from './raw-scan.ts';
import { RegionBatcher, type Write } from './region-batch.ts';
import { RegionCaller } from './region-call.ts';
import { RegionDirectory } from './region-directory.ts';
import { fetchRegionHash, type RegionHashReport } from './region-hash.ts';
import type { RegionRequest } from './region-request.ts';
import type { Pair, ScanRange } from './scan-range.ts';
import type { ShortOperation } from './short-way.ts';
import type { StoreChannels } from './store-channels.ts';
import { fetchStoreReports, type StoreReport } from './store-report.ts';
import { writeMany } from './write-many.ts';

/** The dependencies of a client. */
export interface RawClientOptions {
  /** Finds regions and stores. The caller closes it. */
  readonly schedulerClient: SchedulerClient;
  readonly runtime: Runtime;
  readonly config?: Partial<RawClientConfig>;
  /** A store of this process: what it leads is read and written there without a connection. */
  readonly localStore?: LocalStore | undefined;
  /** How stores are reached: over gRPC unless given. Closed with the client. */
  readonly channels?: StoreChannels | undefined;
  /** Makes the first few calls to each store over frames, so that a program that ends soon does not load gRPC. */
  readonly beginsOverFrames?: boolean | undefined;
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
  /** The same pairs in arrays as the regions answer, which is faster for many. */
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
  /** The status of every store, or for one that does not answer the reason. */
  storeReports(options?: CallOptions): Promise<readonly StoreReport[]>;
  /** One store's hash of a region. `compute` makes every replica compute it anew, and must be sent to the region's leader. */
  regionHash(storeId: number, request: flotillapb.RegionHashRequest, options?: CallOptions): Promise<RegionHashReport>;
  /** Everything in the cluster as of one moment, for which writes wait a moment. Has to be closed. */
  takeCut(options?: CallOptions): Promise<ClusterCut>;
  /** Ends the connections; what is under way rejects. */
  close(): Promise<void>;
}

/** A raw client with the calls that were added after programs could implement `RawClient` themselves. */
export interface WholeRawClient extends RawClient {
  /**
   * Deletes the keys of a range, batch by batch, and resolves with their number. It needs the permissions to read and to write the whole
   * range. The deletion is not atomic: a key that is put meanwhile may stay or go, and after a failure a part of the range is left, which
   * another call deletes. When the signal aborts, the batches under way are finished, so `onProgress` hears of every deleted key.
   */
  deleteRange(range: DeletedRange, options?: DeleteRangeOptions): Promise<number>;
}

/**
 * A client of the cluster that `schedulerClient` knows.
 *
 * @throws {RawClientConfigError} with code `invalidConfig`.
 */
export function createRawClient(options: RawClientOptions): WholeRawClient {
  return new RoutingRawClient(options);
}

class RoutingRawClient implements WholeRawClient {
  readonly #schedulerClient: SchedulerClient;
  readonly #runtime: Runtime;
  readonly #config: RawClientConfig;
  readonly #space: KeySpace;
  readonly #directory: RegionDirectory;
  readonly #channels: StoreChannels;
  readonly #caller: RegionCaller;
  readonly #batcher: RegionBatcher;
  /** The fast path for single keys; used only when writes of unknown outcome are not retried. */
  readonly #direct: DirectCalls | undefined;

  constructor({ schedulerClient, runtime, config: partial, localStore, channels, beginsOverFrames }: RawClientOptions) {
    const config = resolveRawClientConfig(partial);
    this.#schedulerClient = schedulerClient;
    this.#runtime = runtime;
    this.#config = config;
    this.#space = new KeySpace(config.keyPrefix);
    this.#directory = new RegionDirectory(schedulerClient, config, runtime);
    let commandsTo: DirectCallsOptions['commandsTo'] = () => undefined;
    if (channels === undefined) {
      const grpc = new GrpcStoreChannels(
        schedulerClient,
        config,
        runtime,
        localStore,
        beginsOverFrames === true && 'atFirst',
      );
      commandsTo = (storeId) => grpc.commandsTo(storeId);
      this.#channels = grpc;
    } else this.#channels = channels;
    this.#caller = new RegionCaller({ directory: this.#directory, channels: this.#channels, config, runtime });
    this.#batcher = new RegionBatcher({ caller: this.#caller, directory: this.#directory, config });
    const { cache } = this.#directory;
    if (!config.retryUnknownWrites) {
      const runLong: DirectCallsOptions['runLong'] = (operation, left) => this.#runLong(operation, left);
      this.#direct = new DirectCalls({
        localStore,
        channels: this.#channels,
        commandsTo,
        cache,
        config,
        runtime,
        runLong,
      });
    }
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

  /** Runs an operation on the fast path where there is one. Not an async function, which would add promises to every call. */
  #run(
    name: ShortOperation['name'],
    userKey: Uint8Array,
    value: Uint8Array | undefined,
    options: RawCallOptions | undefined,
  ): Promise<Uint8Array | undefined> {
    try {
      if (options !== undefined) checkOptionsOf[name](options);
      const key = this.#inner(userKey);
      return this.#send(
        { name, key, value: name === 'put' ? this.#ownValue(value as Uint8Array) : undefined },
        options,
      );
    } catch (error) {
      return Promise.reject(error);
    }
  }

  #send(operation: ShortOperation, options: RawCallOptions | undefined): Promise<Uint8Array | undefined> {
    const mayBeShort = options === undefined && (operation.name !== 'get' || this.#config.readPreference === 'leader');
    return (mayBeShort ? this.#direct?.run(operation) : undefined) ?? this.#runLong(operation, options ?? {});
  }

  async #runLong({ key, name, value }: ShortOperation, options: RawCallOptions): Promise<Uint8Array | undefined> {
    const cf = options.columnFamily ?? '';
    const { rawDelete, rawGet, rawPut } = tinykvpb.TinyKv;
    if (name === 'get') {
      const build = (context: kvrpcpb.Context) => kvrpcpb.RawGetRequest.create({ context, key, cf });
      const { response } = await this.#caller.call({ name, key, isWrite: false, method: rawGet, build }, options);
      if (response.error !== '') throw new RejectedError(`get: ${response.error}`);
      return response.notFound ? undefined : response.value;
    }
    if (value === undefined) {
      const build = (context: kvrpcpb.Context) => kvrpcpb.RawDeleteRequest.create({ context, key, cf });
      await this.#write({ name, key, isWrite: true, method: rawDelete, build }, options);
    } else {
      const build = (context: kvrpcpb.Context) => kvrpcpb.RawPutRequest.create({ context, key, value, cf });
      await this.#write({ name, key, isWrite: true, method: rawPut, build }, options);
    }
    return undefined;
  }

  scan(range?: ScanRange, options?: ScanOptions): AsyncGenerator<Pair> {
    return pairsOf(this.scanPages(range, options));
  }

  /** Not a generator, which would look at the bounds only when its first page is asked for. */
  scanPages(range?: ScanRange, options: ScanOptions = {}): AsyncGenerator<Pair[]> {
    checkOptionsOf.scanRange(range);
    checkOptionsOf.scan(options);
    const { start, end, limit, reverse } = range ?? {};
    return this.#pages(withOwnBytes({ start, end, limit, reverse }), options);
  }

  async *#pages(range: ScanRange, options: ScanOptions): AsyncGenerator<Pair[]> {
    checkScan(range, this.#config);
    const pages = scanPages(this.#caller, this.#config, this.#space.innerRange(range), options, this.#runtime.timers);
    for await (const page of pages) yield this.#space.outerPairs(page);
  }

  async getMany(keys: readonly Uint8Array[], options: BatchOptions = {}): Promise<(Uint8Array | undefined)[]> {
    checkOptionsOf.getMany(options);
    const innerKeys = [...keys].map((key) => this.#inner(key));
    const values = new Array<Uint8Array | undefined>(innerKeys.length).fill(undefined);
    await runBounded(innerKeys, concurrencyOf(options, this.#config.batchConcurrency), async (key, index) => {
      values[index] = await this.#send({ name: 'get', key, value: undefined }, options);
      return true;
    });
    return values;
  }

  async putMany(pairs: Items<Pair>, options: BatchOptions = {}): Promise<number> {
    checkOptionsOf.putMany(options);
    return this.#writeMany(pairs, options, ({ key, value }) => {
      return { key: this.#inner(key), value: this.#ownValue(value) };
    });
  }

  async deleteMany(keys: Items<Uint8Array>, options: BatchOptions = {}): Promise<number> {
    checkOptionsOf.deleteMany(options);
    return this.#writeMany(keys, options, (key) => {
      return { key: this.#inner(key), value: undefined };
    });
  }

  deleteRange(range: DeletedRange, options?: DeleteRangeOptions): Promise<number> {
    return deleteRange(this, range, options);
  }

  storeReports(options: CallOptions = {}): Promise<readonly StoreReport[]> {
    checkOptionsOf.storeReports(options);
    const schedulerClient = this.#schedulerClient;
    const parts = { schedulerClient, channels: this.#channels, config: this.#config, runtime: this.#runtime };
    return fetchStoreReports(parts, options);
  }

  regionHash(
    storeId: number,
    request: flotillapb.RegionHashRequest,
    options: CallOptions = {},
  ): Promise<RegionHashReport> {
    checkOptionsOf.regionHash(options);
    const parts = { channels: this.#channels, config: this.#config, runtime: this.#runtime };
    return fetchRegionHash(parts, storeId, request, options);
  }

  takeCut(options: CallOptions = {}): Promise<ClusterCut> {
    checkOptionsOf.takeCut(options);
    const schedulerClient = this.#schedulerClient;
    const parts = { schedulerClient, channels: this.#channels, config: this.#config, runtime: this.#runtime };
    return takeClusterCut(parts, options);
  }

  async close(): Promise<void> {
    this.#direct?.close();
    this.#caller.close();
    this.#directory.close();
    this.#channels.close();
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

  async #write<Request>(
    request: RegionRequest<Request, kvrpcpb.RawPutResponse>,
    options: RawCallOptions,
  ): Promise<void> {
    const { response } = await this.#caller.call(request, options);
    if (response.error !== '') throw new RejectedError(`${request.name}: ${response.error}`);
  }

  #writeMany<Item>(items: Items<Item>, options: BatchOptions, toWrite: (item: Item) => Write): Promise<number> {
    const concurrency = concurrencyOf(options, this.#config.writeBatchConcurrency);
    const parts = { batcher: this.#batcher, config: this.#config, timers: this.#runtime.timers };
    return writeMany(items, toWrite, { ...options, concurrency }, parts);
  }
}

async function* pairsOf(pages: AsyncIterable<readonly Pair[]>): AsyncGenerator<Pair> {
  for await (const page of pages) yield* page;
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
  if (!(bytes instanceof Uint8Array)) throw new InvalidArgumentError(`${field}: must be a Uint8Array`);
  if (bytes.length > limit) throw new InvalidArgumentError(`${field}: ${bytes.length} bytes, the limit is ${limit}`);
}
