import { DamageError, type Engine } from '@flotilla/engine';
import { type errorpb, kvrpcpb } from '@flotilla/protocol';
import { isEntryKey } from '@flotilla/region';
import type { Runtime } from '@flotilla/runtime';
import { BackgroundScans } from './background-scans.ts';
import { Committers } from './committer/committer.ts';
import { Prewrites } from './committer/prewrites.ts';
import { EntryWriter } from './entries/entry-writer.ts';
import { StoreSweepers } from './entries/store-sweepers.ts';
import { EntryStore } from './entry-store.ts';
import { GarbageCollector } from './garbage/garbage-collector.ts';
import type { CollectionBookmark } from './garbage/region-collection.ts';
import { removeRows } from './garbage/row-removal.ts';
import { type CatalogSource, SchemaVersions } from './indexes/schema-versions.ts';
import { lockInfoOf } from './key-error.ts';
import { defaultTransactionLimits, type TransactionLimits } from './limits.ts';
import type { ClusterTime } from './memory/region-knowledge.ts';
import { NearbyReads, type WatermarkSource } from './nearby/nearby-reads.ts';
import { openPushdownWorker } from './pushdown/pushdown-worker.ts';
import { RegionPushdown } from './pushdown/region-pushdown.ts';
import type { DirectReads } from './reads/direct-reads.ts';
import { SnapshotReads } from './reads/snapshot-reads.ts';
import { contextOf, emptyContext, RegionSteps } from './region-steps.ts';
import type { RegionStorage, RegionView } from './region-storage.ts';
import { distinctKeys, type RequestScope } from './request-scope.ts';
import { answerReservation } from './reservation-requests.ts';
import type { KeptKey, KeyReservations } from './reservations/key-reservations.ts';
import type { SchedulerTime } from './scheduler-time.ts';
import { commit, commitEach, resolveKey } from './steps/commit.ts';
import { checkSecondaryLocks, heartBeat } from './steps/liveness.ts';
import { pessimisticLock, pessimisticRollback } from './steps/pessimistic.ts';
import { batchRollback } from './steps/rollback.ts';
import { byName, findChange, findChangedKey } from './steps/scan.ts';
import { checkTxnStatus } from './steps/status.ts';
import type { StoreHooks } from './store-hooks.ts';
import { StoreLockDiagnostics } from './store-lock-diagnostics.ts';
import { StoredSizes } from './stored-sizes.ts';
import { TransactionCounts, type TransactionStats } from './transaction-stats.ts';
import { type Arbiter, VerifiedResolution } from './verified-resolution.ts';
import { WaitTable } from './wait-table.ts';

/** The dependencies of a store's transactions. */
export interface TransactionStoreOptions {
  readonly storage: RegionStorage;
  readonly runtime: Runtime;
  /** The cluster's time, which new leaders read. Without it the store is alone: no other store has ever led its regions. */
  readonly time?: ClusterTime | undefined;
  /** Other sizes of caches and pages than the defaults. */
  readonly limits?: Partial<TransactionLimits> | undefined;
  /** Asks other stores about a transaction, for `verified`. Closed with the store. */
  readonly arbiter?: Arbiter | undefined;
  /** Reads catalogs of indexes in other regions, and hears of work on indexes. Closed with the store. */
  readonly indexAgent?: CatalogSource | undefined;
  /** Asks the leaders on other stores for watermarks. Without it followers answer no nearby reads. Closed with the store. */
  readonly watermarks?: WatermarkSource | undefined;
  /** For how long the store's node keeps old versions while the scheduler's setting is 0; ten minutes unless given. */
  readonly defaultLifetimeMs?: number | undefined;
  /**
   * The database that holds the regions, from which a worker reads long pushdown scans, and sizes are estimated. Without it they are read
   * as short ones are.
   */
  readonly kvEngine?: Engine | undefined;
  /** Where that worker runs; in line unless given. Whoever chooses threads waits for `whenClosed` before closing the database. */
  readonly pushdownWorker?: 'inline' | 'thread' | undefined;
}

const openEnd = new Uint8Array(0);

/**
 * The store's side of transactions: answers the requests of `tinykvpb.TinyKv` and `flotillapb.Transactions` for the regions that
 * the store leads. A store needs exactly one such object, since all its requests have to share latches and the memory of reads.
 */
export class TransactionStore {
  /** Resolves locks for callers who are not believed; `undefined` without an arbiter. */
  readonly verified: VerifiedResolution | undefined;
  /** Tells whether the timestamps of a request are real; `undefined` for a store that is alone. */
  readonly time: SchedulerTime | undefined;
  /** The calls that only collections have. */
  readonly entries: EntryStore;
  /** The reads of a client in this process. */
  readonly direct: DirectReads;
  /** The reads that any replica answers. */
  readonly nearby: NearbyReads;
  /** The sizes of collections and indexes. */
  readonly sizes: StoredSizes;
  /** The calls of operators about locks and reservations. */
  readonly lockDiagnostics: StoreLockDiagnostics;
  /** See the option of that name. */
  readonly defaultLifetimeMs: number;
  readonly #arbiter: TransactionStoreOptions['arbiter'];
  readonly #garbageCollector: GarbageCollector;
  readonly #steps: RegionSteps;
  readonly #reads: SnapshotReads;
  readonly #pushdown: RegionPushdown;
  readonly #prewrites: Prewrites;
  readonly #backgroundScans: BackgroundScans;
  readonly #waits: WaitTable;
  readonly #reservations: KeyReservations;
  readonly #counts = new TransactionCounts();
  #isClosed = false;

  constructor({
    arbiter,
    defaultLifetimeMs = 600_000,
    indexAgent,
    kvEngine,
    limits: given,
    pushdownWorker = 'inline',
    runtime,
    storage,
    time,
    watermarks,
  }: TransactionStoreOptions) {
    const limits = { ...defaultTransactionLimits, ...given };
    this.defaultLifetimeMs = defaultLifetimeMs;
    this.#arbiter = arbiter;
    this.verified = arbiter && new VerifiedResolution(this, arbiter);
    const hooks: StoreHooks = {
      indexRefusal: (name, schemaVersion, view, scope) => schemas.refusalOf(name, schemaVersion, view, scope),
      indexesOf: (name, view) => schemas.indexesOf(name, view),
      prewriteRefusal: (records, value, version, view, scope) =>
        schemas.prewriteRefusal(records, value, version, view, scope),
      forgetIndexes: (name, view) => schemas.forgetIndexes(name, view),
      catalogRefusal: (records, value) => schemas.catalogRefusal(records, value),
      onExpiry: (regionId, name, atMs) => sweepers.of(regionId)?.add(name, atMs),
      expire: (context, keys) => writer.expire(context, keys),
      onDeleted: (context, names) => this.#backgroundScans.note(context, names),
      onLeading: (context) => this.#backgroundScans.resume(context),
      onLeadingEnded: (regionId) => {
        this.#backgroundScans.forget(regionId);
        this.#reservations.forget(regionId);
        committers.forget(regionId);
      },
    };
    this.#steps = new RegionSteps({ hooks, limits, runtime, storage, time });
    this.time = this.#steps.schedulerTime;
    this.#reservations = this.#steps.reservations;
    const committers: Committers = new Committers(this.#steps);
    const writer = new EntryWriter(this.#steps, committers);
    this.#prewrites = new Prewrites(this.#steps, committers, this.#counts, (request) => this.awaitUnlock(request));
    this.#reads = new SnapshotReads(this.#steps, writer, this.#counts);
    this.direct = this.#reads.direct;
    const worker = kvEngine && openPushdownWorker(pushdownWorker, kvEngine, runtime);
    this.#pushdown = new RegionPushdown(this.#steps, this.#reads, worker);
    this.#backgroundScans = new BackgroundScans(this.#reads, this.#steps);
    const schemas = new SchemaVersions(this.#steps, indexAgent);
    const sweepers = new StoreSweepers(this.#steps, writer);
    this.entries = new EntryStore(this.#steps, writer, this.#reads, schemas, sweepers, this.#counts);
    this.#garbageCollector = new GarbageCollector(this.#steps, this.#counts);
    this.nearby = new NearbyReads(this.#steps, this.#counts, watermarks);
    this.sizes = new StoredSizes(kvEngine, storage, runtime.clock);
    this.lockDiagnostics = new StoreLockDiagnostics(this.#steps);
    this.#waits = new WaitTable(runtime.clock);
  }

  /** Has collections of old versions keep to a bookmark, or to none again. */
  useBookmark(bookmark: CollectionBookmark | undefined): void {
    this.#garbageCollector.bookmark = bookmark;
  }

  /** Answers clients that wait for locks. */
  close(): void {
    this.#isClosed = true;
    this.#prewrites.close();
    this.#reservations.close();
    this.#steps.waiters.wakeAll();
    this.entries.close();
    this.nearby.close();
    this.#backgroundScans.close();
    this.#garbageCollector.close();
    this.#steps.knowledge.close();
    this.#arbiter?.close();
    void this.#pushdown.close();
  }

  /** Closes the store, and resolves when its threads have left the database. */
  whenClosed(): Promise<void> {
    if (!this.#isClosed) this.close();
    return this.#pushdown.close();
  }

  /**
   * Takes in that some regions are no longer led here. Their locks now end at another store, so all calls that wait here are answered, and their
   * clients ask again.
   */
  noteLeadershipLost(regionIds: readonly number[]): void {
    for (const regionId of regionIds) {
      this.#reservations.forget(regionId);
      this.#steps.waiters.forget(regionId);
      this.#steps.knowledge.forgetGarbage(regionId);
      this.#steps.knowledge.forgetRows(regionId);
      this.#steps.knowledge.forgetColumns(regionId);
    }
    this.#steps.waiters.wakeAll();
    this.entries.endWaits();
  }

  stats(): TransactionStats {
    const { hits, latches, waiters } = this.#steps;
    return {
      ...this.#counts.all,
      latchedKeys: latches.size,
      waitingClients: waiters.size,
      longestLockWaitSeconds: (this.lockDiagnostics.longestWait()?.forMs ?? 0) / 1_000,
      heldClaims: this.#reservations.heldCount,
      columnCacheBytes: this.#steps.knowledge.columnBudget.bytes,
      rowCacheBytes: this.#steps.knowledge.rowBudget.bytes,
      shortcutHits: { ...hits },
    };
  }

  /** The region error with which to answer a request that has rejected with `error`; `undefined` unless the request has met damage. */
  refusalFor(error: unknown, context: kvrpcpb.Context = emptyContext): errorpb.Error | undefined {
    return error instanceof DamageError ? this.#steps.storage.refusalOfDamage?.(context, error) : undefined;
  }

  get(request: kvrpcpb.GetRequest): Promise<kvrpcpb.GetResponse> {
    return this.#reads.get(request);
  }

  scan(request: kvrpcpb.ScanRequest): Promise<kvrpcpb.ScanResponse> {
    return this.#reads.scan(request);
  }

  batchRead(request: kvrpcpb.BatchReadRequest): Promise<kvrpcpb.BatchReadResponse> {
    return this.#reads.batch(request);
  }

  pushdownScan(request: kvrpcpb.PassRequest): Promise<kvrpcpb.PassResponse> {
    return this.#pushdown.scan(request);
  }

  prewrite(request: kvrpcpb.PrewriteRequest): Promise<kvrpcpb.PrewriteResponse> {
    return this.#prewrites.prewrite(request);
  }

  async commit(request: kvrpcpb.CommitRequest): Promise<kvrpcpb.CommitResponse> {
    const { keys } = request;
    const decide = (scope: RequestScope) => (request.startVersions?.length ? commitEach : commit)(request, scope);
    const response = await this.#steps.change(request, kvrpcpb.CommitResponse.create, { keys, decide });
    if (response.regionError === undefined && response.error === undefined) this.#counts.add('commits');
    return response;
  }

  batchRollback(request: kvrpcpb.BatchRollbackRequest): Promise<kvrpcpb.BatchRollbackResponse> {
    const { keys } = request;
    const decide = (scope: RequestScope) => batchRollback(request, scope);
    return this.#steps.change(request, kvrpcpb.BatchRollbackResponse.create, { keys, decide });
  }

  async checkTxnStatus(request: kvrpcpb.CheckTxnStatusRequest): Promise<kvrpcpb.CheckTxnStatusResponse> {
    const whenEntered = (): void => {
      for (const read of [request.lockTs, request.currentTs, request.callerStartTs]) this.#steps.maxReadTs.raise(read);
    };
    const decide = (scope: RequestScope) => checkTxnStatus(request, scope);
    const create = kvrpcpb.CheckTxnStatusResponse.create;
    const response = await this.#steps.change(request, create, { keys: [request.primaryKey], whenEntered, decide });
    this.#counts.checked(response);
    const client = response.lockTtl > 0 ? this.#steps.notes.clientOf(request.lockTs, request.primaryKey) : undefined;
    return client === undefined ? response : { ...response, client };
  }

  async resolveLock(request: kvrpcpb.ResolveLockRequest): Promise<kvrpcpb.ResolveLockResponse> {
    const answer = kvrpcpb.ResolveLockResponse.create;
    // All keys are checked before the first step, so that a refused request has resolved none.
    const entered = this.#steps.enter(request, { keys: request.keys });
    if (entered.type === 'refused') return answer({ regionError: entered.error });
    let keys = distinctKeys(request.keys);
    if (keys.length === 0) {
      const found = await this.locksOf(request);
      if (found.regionError !== undefined) return answer({ regionError: found.regionError });
      keys = found.locks.map(({ key }) => key);
    }
    const keysPerStep = this.#steps.limits.resolvedKeysPerStep;
    for (let from = 0; from < keys.length; from += keysPerStep) {
      const some = keys.slice(from, from + keysPerStep);
      const response = await this.#steps.change(request, answer, {
        keys: some,
        decide: (scope) => {
          for (const key of some) resolveKey(key, request, scope);
          return answer();
        },
      });
      if (response.regionError !== undefined) return response;
    }
    return answer();
  }

  /** The locks that a transaction has on the keys of a request; for no keys, all its locks in the region. */
  locksOf(request: kvrpcpb.ResolveLockRequest): Promise<kvrpcpb.ScanLocksResponse> {
    const { keys = [], startVersion } = request;
    const { create } = kvrpcpb.ScanLocksResponse;
    if (keys.length === 0) {
      const query = { only: startVersion, limit: Number.POSITIVE_INFINITY };
      return this.#steps.findLocks(contextOf(request), query);
    }
    const decide = (scope: RequestScope) => {
      const locks = distinctKeys(keys).flatMap((key) => {
        const lock = scope.records(key).lockOf(startVersion);
        return lock === undefined ? [] : [lockInfoOf(key, lock)];
      });
      return create({ locks });
    };
    return this.#steps.change(request, create, { keys, decide });
  }

  heartBeat(request: kvrpcpb.TxnHeartBeatRequest): Promise<kvrpcpb.TxnHeartBeatResponse> {
    const decide = (scope: RequestScope) =>
      heartBeat(request, scope, this.#steps.notes.isAbortOrdered(request.startVersion));
    return this.#steps.change(request, kvrpcpb.TxnHeartBeatResponse.create, { keys: [request.primaryLock], decide });
  }

  async pessimisticLock(request: kvrpcpb.PessimisticLockRequest): Promise<kvrpcpb.PessimisticLockResponse> {
    const { forUpdateTs, keys, returnValues } = request;
    const whenEntered = (): void => {
      if (returnValues) this.#steps.maxReadTs.raise(forUpdateTs);
    };
    const decide = (scope: RequestScope) => pessimisticLock(request, scope);
    const { create } = kvrpcpb.PessimisticLockResponse;
    const whenReserved =
      request.givesWay === true ? (kept: KeptKey) => create(this.#prewrites.giveWay(kept)) : undefined;
    const step = { keys, whenEntered, decide, whenReserved, needsSafePoint: true };
    const response = await this.#steps.change(request, create, step);
    this.#counts.failed(response.errors[0]);
    const isLocked = response.regionError === undefined && response.errors.length === 0;
    if (request.endsClaim === true && isLocked) this.#reservations.end(this.#reservations.of(request));
    const isGone = (value: Uint8Array, at: number) =>
      isEntryKey(keys[at] as Uint8Array) && this.#steps.hasExpired(value);
    const values = response.values.map((found, at) =>
      isGone(found.value, at) ? kvrpcpb.OptionalValue.create() : found,
    );
    return { ...response, values };
  }

  pessimisticRollback(request: kvrpcpb.PessimisticRollbackRequest): Promise<kvrpcpb.PessimisticRollbackResponse> {
    const { keys } = request;
    const decide = (scope: RequestScope) => pessimisticRollback(request, scope);
    return this.#steps.change(request, kvrpcpb.PessimisticRollbackResponse.create, { keys, decide });
  }

  checkSecondaryLocks(request: kvrpcpb.CheckSecondaryLocksRequest): Promise<kvrpcpb.CheckSecondaryLocksResponse> {
    const { keys, startVersion } = request;
    const whenEntered = (): void => this.#steps.maxReadTs.raise(startVersion);
    const decide = (scope: RequestScope) => checkSecondaryLocks(request, scope);
    return this.#steps.change(request, kvrpcpb.CheckSecondaryLocksResponse.create, { keys, whenEntered, decide });
  }

  /** Locks of transactions that may have been forgotten. */
  async scanLocks(request: kvrpcpb.ScanLocksRequest): Promise<kvrpcpb.ScanLocksResponse> {
    const entered = this.#steps.enter(request, { ranges: [{ startKey: request.startKey, endKey: openEnd }] });
    if (entered.type === 'refused') return kvrpcpb.ScanLocksResponse.create({ regionError: entered.error });
    // A transaction that locks after this look commits above the safe point.
    this.#steps.maxReadTs.raise(request.maxVersion);
    const convertedUpTo = this.#steps.knowledge.memory(entered.value).conversion.upTo;
    if (this.#garbageCollector.isClean(entered.value)) {
      this.#steps.hits.cleanRegions += 1;
      return kvrpcpb.ScanLocksResponse.create({ isClean: true, isLast: true, convertedUpTo });
    }
    const maxRecords = request.mayStop === true ? this.#steps.limits.recordsPerStretch : undefined;
    const found = await this.#steps.findLocks(contextOf(request), { ...request, maxRecords });
    return found.regionError === undefined ? { ...found, convertedUpTo } : found;
  }

  /**
   * Checks that a transaction's reads are unchanged at `version`. Afterwards no write to those keys can commit before
   * `version`.
   */
  async validateReads(request: kvrpcpb.ValidateReadsRequest): Promise<kvrpcpb.ValidateReadsResponse> {
    const { keys, ranges, version } = request;
    const entered = this.#steps.enter(request, { keys, ranges });
    if (entered.type === 'refused') return kvrpcpb.ValidateReadsResponse.create({ regionError: entered.error });
    this.#steps.maxReadTs.raise(version);
    for (const key of keys) await this.#steps.maxReadTs.beforeKey(key, version);
    for (const { endKey, startKey } of ranges) await this.#steps.maxReadTs.beforeRange(startKey, endKey, version);
    const isExpired = (key: Uint8Array, value: Uint8Array): boolean =>
      this.#steps.hasExpired(value) && !this.#reservations.outlastsExpiry(request, key);
    return this.#steps
      .withSnapshot(request, kvrpcpb.ValidateReadsResponse.create, async (snapshot, _safePoint, { tombstones }) => {
        const help = { isExpired, limits: this.#steps.limits, tombstones };
        for (const range of ranges) {
          const error = await findChange(snapshot, range, request, help);
          if (error !== undefined) return kvrpcpb.ValidateReadsResponse.create({ error });
        }
        const view = this.#steps.withSafePoint(this.#steps.storage.view(contextOf(request)));
        if (view.type === 'refused') return kvrpcpb.ValidateReadsResponse.create({ regionError: view.error });
        return kvrpcpb.ValidateReadsResponse.create({
          error: findChangedKey(byName(keys), request, this.#steps.scopeOf(view.value), isExpired),
        });
      })
      .then(this.#counts.noteFailure);
  }

  async awaitUnlock(request: kvrpcpb.AwaitUnlockRequest): Promise<kvrpcpb.AwaitUnlockResponse> {
    const view = this.#steps.enter(request, { keys: [request.key] });
    if (view.type === 'refused') return kvrpcpb.AwaitUnlockResponse.create({ regionError: view.error });
    if (request.claim !== undefined) {
      const isClaimed = await this.#reservations.awaitEnd(request);
      return kvrpcpb.AwaitUnlockResponse.create({ isClaimed });
    }
    const { lock } = this.#steps.scopeOf(view.value).records(request.key);
    if (lock?.start === request.lockVersion)
      await this.#steps.waiters.wait(contextOf(request), { ...request, primaryLock: lock.primary }, request.waitMs);
    return kvrpcpb.AwaitUnlockResponse.create();
  }

  claimKeys(request: kvrpcpb.ClaimKeysRequest): Promise<kvrpcpb.ClaimKeysResponse> {
    return answerReservation(request, this.#steps).then(this.#counts.noteFailure);
  }

  async txnWait(request: kvrpcpb.TxnWaitRequest): Promise<kvrpcpb.TxnWaitResponse> {
    const { waiter } = request;
    const view = this.#steps.enter(request, { keys: waiter === undefined ? [] : [waiter.primaryLock] });
    if (view.type === 'refused') return kvrpcpb.TxnWaitResponse.create({ regionError: view.error });
    if (waiter === undefined) return kvrpcpb.TxnWaitResponse.create();
    if (request.holder !== undefined) this.#waits.note(waiter, request.holder);
    if (request.isAlive) this.#waits.noteAlive(waiter);
    return kvrpcpb.TxnWaitResponse.create({
      holder: this.#waits.holderOf(waiter),
      isAlive: this.#waits.isAlive(waiter),
    });
  }

  /** Forgets a region's runs of deleted keys and its conversion, in memory and in its data, because a restore has written keys of the former layout. */
  async dropDeadRanges(context: kvrpcpb.Context): Promise<errorpb.Error | undefined> {
    const { create } = kvrpcpb.GcResponse;
    const decide = ({ changes }: RequestScope, view: RegionView) => {
      const { conversion, tombstones, savedTombstones } = this.#steps.knowledge.memory(view);
      conversion.noteFormerLayout();
      conversion.save(changes);
      tombstones.clear();
      savedTombstones.clear(changes);
      return create();
    };
    return (await this.#steps.change({ context }, create, { keys: [], decide, isFinal: () => true })).regionError;
  }

  /** Forgets versions that no snapshot from the safe point on can see. The locks of earlier transactions are resolved already. */
  gc(request: kvrpcpb.GcRequest): Promise<kvrpcpb.GcResponse> {
    return this.#garbageCollector.collect(request);
  }

  /** Removes a page of the records of a dropped index, which no snapshot from the safe point on has. */
  removeRows(request: kvrpcpb.RemoveRowsRequest): Promise<kvrpcpb.RemoveRowsResponse> {
    return removeRows(request, this.#steps);
  }

  /** Collects all that a region has before a safe point, and forgets where its deleted keys were. Returns the region's refusal, if any. */
  async purge(context: kvrpcpb.Context, safePoint: bigint): Promise<errorpb.Error | undefined> {
    const { create } = kvrpcpb.GcResponse;
    const { regionError } = await this.#garbageCollector.collect(
      kvrpcpb.GcRequest.create({ context, safePoint }),
      true,
    );
    if (regionError !== undefined) return regionError;
    // A close ends a collection early.
    if (this.#isClosed) throw new Error('the store is closing');
    const decide = ({ changes }: RequestScope, view: RegionView) => {
      const { tombstones, savedTombstones } = this.#steps.knowledge.memory(view);
      this.#backgroundScans.forget(view.regionId);
      // Keys that are absent have rows too, and are the bounds of pages.
      this.#steps.knowledge.forgetRows(view.regionId);
      // A chunk has the keys and fields of deleted rows until it is made again.
      this.#steps.knowledge.forgetColumns(view.regionId);
      tombstones.clear();
      savedTombstones.purge(changes);
      return create();
    };
    return (await this.#steps.change({ context }, create, { keys: [], decide, isFinal: () => true })).regionError;
  }
}
