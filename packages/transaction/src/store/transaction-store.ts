import { DamageError } from '@flotilla/engine';
import { complete, errorpb, kvrpcpb } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import type { LockArbiter } from '../client/lock-arbiter.ts';
import { clusterKeyOf } from '../key-encoding.ts';
import { Collections } from './collections.ts';
import { commit, resolveKey } from './commit.ts';
import { type CommitQuestion, CommitSearches } from './commit-searches.ts';
import { lockedError } from './key-error.ts';
import { KnownKeys } from './known-keys.ts';
import { type HeldKeys, Latches } from './latches.ts';
import { checkSecondaryLocks, heartBeat } from './liveness.ts';
import { LockWaiters } from './lock-waiters.ts';
import { pessimisticLock, pessimisticRollback } from './pessimistic.ts';
import { prewrite } from './prewrite.ts';
import { readFarBack, readKey, snapshotRefusal } from './read.ts';
import { ReadHorizon } from './read-horizon.ts';
import { type ClusterTime, RegionKnowledge } from './region-knowledge.ts';
import { scanLocks } from './region-locks.ts';
import type { RecordSnapshot, RegionOutcome, RegionStorage, RegionView } from './region-storage.ts';
import { RequestScope, type SharedState } from './request-scope.ts';
import { batchRollback } from './rollback.ts';
import { findChange, findChangedKey, scanRegion } from './scan.ts';
import { checkTxnStatus } from './status.ts';
import { TransactionCounts, type TransactionFigures } from './transaction-figures.ts';
import { VerifiedResolution } from './verified-resolution.ts';
import { WaitTable } from './wait-table.ts';

/** The dependencies of a store's transactions. */
export interface TransactionStoreOptions {
  readonly storage: RegionStorage;
  readonly runtime: Runtime;
  /** The cluster's time, which new leaders read. Without it the store is alone: no other store has ever led its regions. */
  readonly time?: ClusterTime | undefined;
  /** The most versions of a key that a request reads one by one, 128 unless given. Older ones are searched for without holding up the thread. */
  readonly maxWalkedVersions?: number | undefined;
  /** Asks other stores about a transaction, for `verified`. Closed with the store. */
  readonly arbiter?: Pick<LockArbiter, 'close' | 'fateOf'> | undefined;
}

/** Every answer can tell that the region refused the request. */
interface Answer {
  readonly regionError: errorpb.Error | undefined;
}

/** How a request that may change records is answered. */
interface Change<Response> {
  /** Whether the step stores users' values. */
  readonly addsData?: boolean;
  readonly keys: readonly Uint8Array[];
  /** Decides by the records as they are, and adds what is to change. Waits for nothing. */
  readonly decide: (scope: RequestScope, view: RegionView) => Response;
  /** The timestamp from which on readers are to wait for the changes; none unless given. */
  readonly computed?: () => bigint;
  /** Whether every later leader would give this answer too, so that no quorum has to confirm it. */
  readonly isFinal?: (response: Response) => boolean;
  /** Whether the decision depends on the safe point. */
  readonly needsSafePoint?: boolean;
}

const safePointUnknown = errorpb.Error.create({
  message: 'the leader has not learned the safe point from the scheduler yet',
  serverIsBusy: { reason: 'safe point unknown' },
});

/** Keys that a resolution changes in one go. */
const keysPerStep = 64;

/**
 * The store's side of transactions: answers the requests of `tinykvpb.TinyKv` and `flotillapb.Transactions` for the regions that
 * the store leads. A store needs exactly one such object, since all its requests have to share latches and the memory of reads.
 *
 * Each decision is made in one turn, on the records that the leader has applied, and is written for the leader's term; a decision
 * that changes nothing is confirmed by a quorum instead, unless it is a write conflict.
 * Latches keep other requests from the same keys until the write is applied.
 */
export class TransactionStore {
  /** Resolves locks for callers who are not believed; `undefined` without an arbiter. */
  readonly verified: VerifiedResolution | undefined;
  readonly #arbiter: TransactionStoreOptions['arbiter'];
  readonly #storage: RegionStorage;
  readonly #latches = new Latches();
  readonly #shared: SharedState;
  readonly #horizon = new ReadHorizon(this.#latches);
  readonly #knowledge: RegionKnowledge;
  readonly #collections: Collections;
  readonly #waiters: LockWaiters;
  readonly #waits: WaitTable;
  readonly #counts = new TransactionCounts();

  constructor({ arbiter, maxWalkedVersions = 128, runtime, storage, time }: TransactionStoreOptions) {
    this.#arbiter = arbiter;
    this.verified = arbiter && new VerifiedResolution(this, arbiter);
    this.#shared = { known: new KnownKeys(), searches: new CommitSearches(), maxWalkedVersions };
    this.#storage = storage;
    this.#knowledge = new RegionKnowledge(time, this.#horizon, runtime.timers, runtime.logger);
    this.#collections = new Collections(this.#knowledge, () => this.#counts.add('collectedKeys'));
    this.#waiters = new LockWaiters(runtime.timers);
    this.#waits = new WaitTable(runtime.clock);
  }

  /** Answers clients that wait for locks. */
  close(): void {
    this.#waiters.close();
    this.#arbiter?.close();
  }

  figures(): TransactionFigures {
    return { ...this.#counts.all, latchedKeys: this.#latches.size, waitingClients: this.#waiters.size };
  }

  /** The region error with which to answer a request that has rejected with `error`; `undefined` unless the request has met damage. */
  refusalFor(error: unknown, context: kvrpcpb.Context = emptyContext): errorpb.Error | undefined {
    return error instanceof DamageError ? this.#storage.refusalOfDamage?.(context, error) : undefined;
  }

  async get(given: kvrpcpb.GetRequest): Promise<kvrpcpb.GetResponse> {
    const request = complete(kvrpcpb.GetRequest, given);
    const context = contextOf(request);
    this.#horizon.raise(request.version);
    const before = this.#horizon.beforeKey(request.key, request.version);
    if (before !== undefined) await before;
    const regionError = await this.#storage.confirm(context);
    if (regionError !== undefined) return kvrpcpb.GetResponse.create({ regionError });
    const view = this.#withSafePoint(await this.#prepared(context));
    if (view.type === 'refused') return kvrpcpb.GetResponse.create({ regionError: view.error });
    const response =
      readKey(request, this.#scopeOf(view.value)) ??
      (await this.#withSnapshot(request, kvrpcpb.GetResponse.create, (snapshot, safePoint) =>
        readFarBack(request, snapshot, safePoint),
      ));
    if (response.error !== undefined) this.#counts.failed(response.error);
    return response;
  }

  async scan(given: kvrpcpb.ScanRequest): Promise<kvrpcpb.WholeScanResponse> {
    const request = complete(kvrpcpb.ScanRequest, given);
    const { endKey, startKey, version } = request;
    this.#horizon.raise(version);
    await this.#horizon.beforeRange(startKey, endKey, version);
    return this.#withSnapshot(request, kvrpcpb.ScanResponse.create, async (snapshot, safePoint) => {
      const error = snapshotRefusal(version, safePoint);
      if (error !== undefined) return kvrpcpb.ScanResponse.create({ pairs: [kvrpcpb.KvPair.create({ error })] });
      return scanRegion(snapshot, request);
    });
  }

  async prewrite(given: kvrpcpb.PrewriteRequest): Promise<kvrpcpb.WholePrewriteResponse> {
    const request = complete(kvrpcpb.PrewriteRequest, given);
    if (request.maxCommitTs > 0n) this.#knowledge.doubtReadsFrom(request.maxCommitTs);
    let computed = 0n;
    const keys = request.mutations.map(({ key }) => key);
    const response = await this.#change(request, kvrpcpb.PrewriteResponse.create, {
      keys,
      decide: (scope, view) => {
        const maxReadTs = this.#knowledge.knowsReads(view) ? this.#horizon.maxReadTs : undefined;
        const outcome = prewrite(request, scope, maxReadTs);
        computed = outcome.computed;
        return outcome.response;
      },
      computed: () => computed,
      addsData: request.mutations.some(({ op }) => op === kvrpcpb.Op.Put),
      isFinal: hasOnlyConflicts,
      needsSafePoint: true,
    });
    this.#counts.prewritten(response);
    return response;
  }

  async commit(request: kvrpcpb.CommitRequest): Promise<kvrpcpb.CommitResponse> {
    const { keys } = request;
    const decide = (scope: RequestScope) => commit(request, scope);
    const response = await this.#change(request, kvrpcpb.CommitResponse.create, { keys, decide });
    if (response.regionError === undefined && response.error === undefined) this.#counts.add('commits');
    return response;
  }

  batchRollback(request: kvrpcpb.BatchRollbackRequest): Promise<kvrpcpb.BatchRollbackResponse> {
    const { keys } = request;
    const decide = (scope: RequestScope) => batchRollback(request, scope);
    return this.#change(request, kvrpcpb.BatchRollbackResponse.create, { keys, decide });
  }

  async checkTxnStatus(given: kvrpcpb.CheckTxnStatusRequest): Promise<kvrpcpb.CheckTxnStatusResponse> {
    const request = complete(kvrpcpb.CheckTxnStatusRequest, given);
    for (const read of [request.lockTs, request.currentTs, request.callerStartTs]) this.#horizon.raise(read);
    const decide = (scope: RequestScope) => checkTxnStatus(request, scope);
    const create = kvrpcpb.CheckTxnStatusResponse.create;
    const response = await this.#change(request, create, { keys: [request.primaryKey], decide });
    this.#counts.checked(response);
    return response;
  }

  async resolveLock(given: kvrpcpb.ResolveLockRequest): Promise<kvrpcpb.ResolveLockResponse> {
    const request = complete(kvrpcpb.ResolveLockRequest, given);
    const answer = kvrpcpb.ResolveLockResponse.create;
    let { keys } = request;
    if (keys.length === 0) {
      const found = await this.locksOf(request);
      if (found.regionError !== undefined) return answer({ regionError: found.regionError });
      keys = found.locks.map(({ key }) => key);
    }
    for (let from = 0; from < keys.length; from += keysPerStep) {
      const some = keys.slice(from, from + keysPerStep);
      const response = await this.#change(request, answer, {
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
      return this.#withSnapshot(request, create, (snapshot) => scanLocks(snapshot, query));
    }
    const decide = (scope: RequestScope) => {
      const locks = keys.flatMap((key) => {
        const lock = scope.records(key).lockOf(startVersion);
        return (lock && lockedError(key, lock).locked) ?? [];
      });
      return create({ locks });
    };
    return this.#change(request, create, { keys, decide });
  }

  heartBeat(request: kvrpcpb.TxnHeartBeatRequest): Promise<kvrpcpb.TxnHeartBeatResponse> {
    const decide = (scope: RequestScope) => heartBeat(request, scope);
    return this.#change(request, kvrpcpb.TxnHeartBeatResponse.create, { keys: [request.primaryLock], decide });
  }

  async pessimisticLock(request: kvrpcpb.PessimisticLockRequest): Promise<kvrpcpb.PessimisticLockResponse> {
    const { forUpdateTs, keys, returnValues } = request;
    if (returnValues) this.#horizon.raise(forUpdateTs);
    const decide = (scope: RequestScope) => pessimisticLock(request, scope);
    const { create } = kvrpcpb.PessimisticLockResponse;
    const response = await this.#change(request, create, { keys, decide, needsSafePoint: true });
    this.#counts.failed(response.errors[0]);
    return response;
  }

  pessimisticRollback(request: kvrpcpb.PessimisticRollbackRequest): Promise<kvrpcpb.PessimisticRollbackResponse> {
    const { keys } = request;
    const decide = (scope: RequestScope) => pessimisticRollback(request, scope);
    return this.#change(request, kvrpcpb.PessimisticRollbackResponse.create, { keys, decide });
  }

  checkSecondaryLocks(request: kvrpcpb.CheckSecondaryLocksRequest): Promise<kvrpcpb.CheckSecondaryLocksResponse> {
    const { keys, startVersion } = request;
    this.#horizon.raise(startVersion);
    const decide = (scope: RequestScope) => checkSecondaryLocks(request, scope);
    return this.#change(request, kvrpcpb.CheckSecondaryLocksResponse.create, { keys, decide });
  }

  /** Locks of transactions that may have been forgotten. */
  async scanLocks(request: kvrpcpb.ScanLocksRequest): Promise<kvrpcpb.ScanLocksResponse> {
    // A transaction that locks after this look commits above the safe point.
    this.#horizon.raise(request.maxVersion);
    const view = this.#storage.view(contextOf(request));
    if (view.type === 'done' && this.#collections.isClean(view.value)) {
      return kvrpcpb.ScanLocksResponse.create({ isClean: true });
    }
    return this.#withSnapshot(request, kvrpcpb.ScanLocksResponse.create, (snapshot) => scanLocks(snapshot, request));
  }

  /**
   * Checks that a transaction's reads are unchanged at `version`. Afterwards no write to those keys can commit before
   * `version`.
   */
  async validateReads(request: kvrpcpb.ValidateReadsRequest): Promise<kvrpcpb.ValidateReadsResponse> {
    const { keys, ranges, version } = request;
    this.#horizon.raise(version);
    for (const key of keys) await this.#horizon.beforeKey(key, version);
    for (const { endKey, startKey } of ranges) await this.#horizon.beforeRange(startKey, endKey, version);
    return this.#withSnapshot(request, kvrpcpb.ValidateReadsResponse.create, async (snapshot) => {
      for (const range of ranges) {
        const error = await findChange(snapshot, range, request);
        if (error !== undefined) return kvrpcpb.ValidateReadsResponse.create({ error });
      }
      const view = this.#withSafePoint(this.#storage.view(contextOf(request)));
      if (view.type === 'refused') return kvrpcpb.ValidateReadsResponse.create({ regionError: view.error });
      return kvrpcpb.ValidateReadsResponse.create({ error: findChangedKey(request, this.#scopeOf(view.value)) });
    });
  }

  async awaitUnlock(request: kvrpcpb.AwaitUnlockRequest): Promise<kvrpcpb.AwaitUnlockResponse> {
    const view = this.#storage.view(contextOf(request));
    if (view.type === 'refused') return kvrpcpb.AwaitUnlockResponse.create({ regionError: view.error });
    const { lock } = this.#scopeOf(view.value).records(request.key);
    if (lock?.start === request.lockVersion) await this.#waiters.wait(clusterKeyOf(request.key), request.waitMs);
    return kvrpcpb.AwaitUnlockResponse.create();
  }

  async txnWait(request: kvrpcpb.TxnWaitRequest): Promise<kvrpcpb.TxnWaitResponse> {
    const view = this.#storage.view(contextOf(request));
    if (view.type === 'refused') return kvrpcpb.TxnWaitResponse.create({ regionError: view.error });
    const waiter = request.waiter?.startVersion ?? 0n;
    if (request.holder !== undefined) this.#waits.note(waiter, request.holder);
    if (request.isAlive) this.#waits.noteAlive(waiter);
    const [holder, isAlive] = [this.#waits.holderOf(waiter), this.#waits.isAlive(waiter)];
    return kvrpcpb.TxnWaitResponse.create({ holder, isAlive });
  }

  /** Forgets versions that no snapshot from the safe point on can see. The locks of earlier transactions are resolved already. */
  async gc(request: kvrpcpb.GcRequest): Promise<kvrpcpb.GcResponse> {
    const context = contextOf(request);
    const { create } = kvrpcpb.GcResponse;
    const regionError = await this.#collections.run(context.regionId, request.safePoint, {
      view: () => this.#storage.view(context),
      read: async (work) => {
        const read = async (snapshot: RecordSnapshot) => create({ regionError: await work(snapshot) });
        return (await this.#withSnapshot(request, create, read)).regionError;
      },
      change: async (keys, changesOf) => {
        const decide = ({ changes }: RequestScope, view: RegionView) => {
          changes.list.push(...changesOf(view));
          return create();
        };
        return (await this.#change(request, create, { keys, decide, needsSafePoint: true })).regionError;
      },
    });
    return create({ regionError });
  }

  #scopeOf(view: RegionView): RequestScope {
    return new RequestScope(view, this.#knowledge.safePoint(view), this.#shared);
  }

  /** Refuses a view whose safe point is unknown: a collected version would look like one that was never written. */
  #withSafePoint(view: RegionOutcome<RegionView>): RegionOutcome<RegionView> {
    if (view.type === 'refused' || this.#knowledge.knowsSafePoint(view.value)) return view;
    return { type: 'refused', error: safePointUnknown };
  }

  /** A view of the region, once its leader has prepared its `RegionKnowledge`. */
  #prepared(context: kvrpcpb.Context): RegionOutcome<RegionView> | Promise<RegionOutcome<RegionView>> {
    const view = this.#storage.view(context);
    if (view.type === 'refused') return view;
    const preparing = this.#knowledge.prepare(view.value);
    return preparing === undefined ? view : preparing.then(() => this.#storage.view(context));
  }

  async #change<Response extends Answer>(
    request: { readonly context: kvrpcpb.Context | undefined },
    create: (fields: Partial<Response>) => Response,
    { addsData, computed, decide, isFinal, keys, needsSafePoint = false }: Change<Response>,
  ): Promise<Response> {
    const context = contextOf(request);
    const refuse = (regionError: errorpb.Error) => create({ regionError } as Partial<Response>);
    const preparing = this.#prepared(context);
    const prepared = preparing instanceof Promise ? await preparing : preparing;
    if (prepared.type === 'refused') return refuse(prepared.error);
    const latched = this.#latches.acquire(keys);
    const held = latched instanceof Promise ? await latched : latched;
    let settled: Promise<void> | undefined;
    try {
      // A view is valid until the next wait.
      let view = prepared === preparing && held === latched ? prepared : this.#storage.view(context);
      let scope: RequestScope;
      let response: Response;
      while (true) {
        if (needsSafePoint) view = this.#withSafePoint(view);
        if (view.type === 'refused') return refuse(view.error);
        scope = this.#scopeOf(view.value);
        response = decide(scope, view.value);
        if (scope.unanswered === undefined) break;
        view = await this.#search(context, scope.unanswered);
      }
      const changes = scope.changes.list;
      if (changes.length === 0) {
        if (isFinal?.(response) === true) return response;
        // Not awaited here, so that the latches are free meanwhile: refusals on a busy key would each hold it for a round trip.
        return this.#storage.confirm(context).then((error) => (error === undefined ? response : refuse(error)));
      }
      this.#knowledge.noteWrite(view.value.regionId);
      for (const name of held.names) this.#shared.known.forget(name);
      // Set in the turn in which the timestamp was computed, so that no read comes between.
      held.visibleFrom = computed?.() ?? 0n;
      const outcome = await this.#storage.write(context, view.value.term, changes, addsData);
      this.#knowledge.noteWrite(view.value.regionId);
      settled = outcome.settled;
      if (outcome.error !== undefined) return refuse(outcome.error);
      for (const state of scope.changes.states) this.#shared.known.note(state.name, view.value, state);
      for (const { family, key, value } of changes)
        if (family === 'lock' && value === undefined) this.#waiters.wake(key);
      return response;
    } finally {
      releaseAfter(settled, held);
    }
  }

  /** Searches long histories for commits; returns a view of the region as it is afterwards. */
  async #search(context: kvrpcpb.Context, questions: readonly CommitQuestion[]): Promise<RegionOutcome<RegionView>> {
    const opened = await this.#storage.snapshot(context);
    if (opened.type === 'refused') return opened;
    try {
      await this.#shared.searches.search(opened.value, questions);
    } finally {
      await opened.value.close();
    }
    return this.#storage.view(context);
  }

  async #withSnapshot<Response extends Answer>(
    request: { readonly context: kvrpcpb.Context | undefined },
    create: (fields: Partial<Response>) => Response,
    read: (snapshot: RecordSnapshot, safePoint: bigint) => Promise<Response>,
  ): Promise<Response> {
    const context = contextOf(request);
    const prepared = await this.#prepared(context);
    if (prepared.type === 'refused') return create({ regionError: prepared.error } as Partial<Response>);
    const opened = await this.#storage.snapshot(context);
    if (opened.type === 'refused') return create({ regionError: opened.error } as Partial<Response>);
    const view = this.#withSafePoint(this.#storage.view(context));
    try {
      if (view.type === 'refused') return create({ regionError: view.error } as Partial<Response>);
      return await read(opened.value, this.#knowledge.safePoint(view.value));
    } finally {
      await opened.value.close();
    }
  }
}

/** A conflict is a commit or rollback that has been applied, and is never taken back. */
function hasOnlyConflicts({ errors }: kvrpcpb.PrewriteResponse): boolean {
  return errors.length > 0 && errors.every(({ conflict }) => conflict !== undefined);
}

/** Keys of a write whose outcome is unknown stay held until it is known. */
function releaseAfter(settled: Promise<void> | undefined, held: HeldKeys): void {
  if (settled === undefined) held.release();
  else void settled.then(() => held.release());
}

function contextOf({ context }: { readonly context: kvrpcpb.Context | undefined }): kvrpcpb.Context {
  return context ?? emptyContext;
}

const emptyContext = kvrpcpb.Context.create();
