import { types } from 'node:util';
import { errorpb, kvrpcpb } from '@flotilla/protocol';
import type { RequestKind } from '@flotilla/raftstore';
import { assert, clientOf, noteWait, type Runtime } from '@flotilla/runtime';
import { expiryOf } from '@flotilla/txn-format';
import { type HeldKeys, Latches } from './latches.ts';
import type { TransactionLimits } from './limits.ts';
import { TransactionNotes } from './lock-diagnostics/transaction-notes.ts';
import { LockWaiters } from './lock-waiters.ts';
import type { CommitQuestion } from './memory/commit-searches.ts';
import { LeaderCaches } from './memory/leader-caches.ts';
import { MaxReadTimestamp } from './memory/max-read-timestamp.ts';
import type { PageHeads } from './memory/page-heads.ts';
import { type ClusterTime, type LeaderMemory, RegionKnowledge } from './memory/region-knowledge.ts';
import type { EntryEvent, RecordChanges } from './records/record-changes.ts';
import { checkRegion, type NamedKeys } from './region-check.ts';
import type { RecordSnapshot, RegionOutcome, RegionStorage, RegionView } from './region-storage.ts';
import { RequestScope, type SharedState } from './request-scope.ts';
import { spanOfRequest, spanOfScan } from './request-span.ts';
import { type KeptKey, KeyReservations, type Writer } from './reservations/key-reservations.ts';
import { SchedulerTime } from './scheduler-time.ts';
import { type LockQuery, lookUpLocks, scanLocks } from './steps/scan-locks.ts';
import type { StoreHooks } from './store-hooks.ts';
import { createShortcutHits, type ShortcutHits } from './transaction-stats.ts';

/** Every answer can tell that the region refused the request. */
interface Answer {
  readonly regionError: errorpb.Error | undefined;
}

/** How a request that may change records is answered. */
export interface Change<Response> {
  /** Whether the step stores users' values. */
  readonly addsData?: boolean;
  /** The users' keys that the step reads or changes. They are latched. */
  readonly keys: readonly Uint8Array[];
  /** The `keyText` of those keys, if the caller has it. */
  readonly names?: readonly string[];
  /** A further latch, for a record of the region itself. No request has that key, and it need not lie in the region. */
  readonly recordLatch?: Uint8Array;
  /** Heads that were read for the step, which then does not read them one by one. */
  readonly heads?: PageHeads | undefined;
  /** Whether the step's requests have been counted for the region's load already. */
  readonly hasEntered?: boolean;
  /** Whether `decide` keeps each of its commits from the keys that others have reserved. */
  readonly meetsReservations?: boolean;
  /** Runs once the region has let the request in, before anything else. */
  readonly whenEntered?: () => void;
  /** Decides by the records as they are, and adds what is to change. Waits for nothing. */
  readonly decide: (scope: RequestScope, view: RegionView, held: HeldKeys) => Response;
  /** The timestamp from which on readers are to wait for the changes; none unless given. */
  readonly computed?: () => bigint;
  /** Whether no quorum has to confirm this answer: every later leader would give it too, or it never reaches the client. */
  readonly isFinal?: (response: Response) => boolean;
  /** Runs once the keys are latched, before the decision, and may wait. A region error ends the step. */
  readonly whenLatched?: (held: HeldKeys) => Promise<errorpb.Error | undefined> | errorpb.Error | undefined;
  /** Whether the decision depends on the safe point. */
  readonly needsSafePoint?: boolean;
  /** Answers at once if another transaction's reservation keeps one of the keys. Without this, the step waits briefly and is then refused. */
  readonly whenReserved?: ((kept: KeptKey) => Response) | undefined;
}

const safePointUnknown = errorpb.Error.create({
  message: 'the leader has not learned the safe point from the scheduler yet',
  serverIsBusy: errorpb.ServerIsBusy.create({ reason: 'safe point unknown' }),
});

/** The refusal of a request that nobody waits for any more. */
export const callerHasGone = errorpb.Error.create({
  message: 'the request has waited for its keys for longer than its caller does',
  serverIsBusy: errorpb.ServerIsBusy.create({ reason: 'deadline is exceeded' }),
});

interface RegionStepsOptions {
  readonly hooks: StoreHooks;
  readonly storage: RegionStorage;
  readonly runtime: Runtime;
  readonly time: ClusterTime | undefined;
  readonly limits: TransactionLimits;
}

/** A region counts as watched for this long after a watcher's last request. */
const watchedForMs = 60_000;

/**
 * Runs the reads and writes of transactions and collections on the regions that a store leads.
 *
 * Each decision is made in one turn, on the records that the leader has applied, and is written for the leader's term; a decision
 * that changes nothing is confirmed by a quorum instead, unless it is a write conflict.
 * Latches keep other requests from the same keys until the write is applied. A decision that would lock or write a key of another transaction's
 * reservation is dropped, whoever has made it.
 */
export class RegionSteps {
  readonly storage: RegionStorage;
  readonly runtime: Runtime;
  readonly time: ClusterTime | undefined;
  readonly schedulerTime: SchedulerTime | undefined;
  readonly latches: Latches = new Latches();
  readonly maxReadTs: MaxReadTimestamp = new MaxReadTimestamp(this.latches);
  readonly knowledge: RegionKnowledge;
  readonly caches: LeaderCaches;
  readonly limits: TransactionLimits;
  readonly hits: ShortcutHits = createShortcutHits();
  readonly waiters: LockWaiters;
  readonly notes: TransactionNotes = new TransactionNotes();
  readonly reservations: KeyReservations;
  readonly hooks: StoreHooks;
  readonly #shared: SharedState;

  constructor({ hooks, limits, runtime, storage, time }: RegionStepsOptions) {
    this.hooks = hooks;
    this.storage = storage;
    this.runtime = runtime;
    this.time = time;
    this.schedulerTime = time && new SchedulerTime(time, runtime);
    this.limits = limits;
    const { hits, latches } = this;
    this.knowledge = new RegionKnowledge({
      time,
      maxReadTs: this.maxReadTs,
      latches,
      runtime,
      limits,
      hits,
    });
    this.caches = new LeaderCaches(this.knowledge, limits);
    this.#shared = { hooks, searches: this.caches.searches, hits, limits };
    this.waiters = new LockWaiters(runtime);
    this.reservations = new KeyReservations(runtime, hooks.expire);
  }

  /** The time by which entries expire: the leader's wall clock, since timestamps run ahead of it after a restore. */
  nowMs(): number {
    return this.runtime.clock.wallMs();
  }

  /** Whether the stored value of an entry has expired. */
  hasExpired(value: Uint8Array): boolean {
    const expiresAtMs = expiryOf(value);
    return expiresAtMs !== undefined && expiresAtMs <= this.nowMs();
  }

  /** The timestamp for a request that has `leaderTimestamp`. Without one, the client is told to bring its own. */
  freshTimestamp(): Promise<bigint | undefined> | bigint | undefined {
    return this.schedulerTime?.next();
  }

  /** Whether another copy of a prewrite may have been applied. */
  mayBePrewritten(view: RegionView, { hasNoSnapshot, isRepeated, startVersion }: kvrpcpb.PrewriteRequest): boolean {
    return this.knowledge.mayBeApplied(view, startVersion, isRepeated === true) || hasNoSnapshot !== true;
  }

  /** The first thing that each call does: see `region-check.ts`. `change` does it by itself. The call counts for the region's load. */
  enter(
    request: { readonly context: kvrpcpb.Context | undefined },
    named: NamedKeys,
    kind: RequestKind = 'read',
  ): RegionOutcome<RegionView> {
    const entered = checkRegion(this.storage, contextOf(request), named);
    const meter = entered.type === 'done' ? entered.value.meter : undefined;
    const { keys, ranges } = named;
    if (keys?.length) meter?.noteRequest(kind, keys, spanOfRequest);
    if (ranges?.length) meter?.noteRequest('scan', ranges, spanOfScan);
    return entered;
  }

  scopeOf(view: RegionView, held?: HeldKeys, heads?: PageHeads): RequestScope {
    const { knowledge } = this;
    return new RequestScope(view, knowledge.safePoint(view), knowledge.memory(view), this.#shared, held, heads);
  }

  /** Opens a page of heads for `Change.heads`. It stays empty if the region refuses. */
  readHeads(context: kvrpcpb.Context): PageHeads {
    return this.caches.openHeads(context.regionId, () => this.storage.view(context));
  }

  /** Refuses a view whose safe point is unknown: a collected version would look like one that was never written. */
  withSafePoint(view: RegionOutcome<RegionView>): RegionOutcome<RegionView> {
    if (view.type === 'refused' || this.knowledge.knowsSafePoint(view.value)) return view;
    return { type: 'refused', error: safePointUnknown };
  }

  /** A view of the region, once its leader has prepared its `RegionKnowledge`. */
  prepared(
    context: kvrpcpb.Context,
    view: RegionOutcome<RegionView> = this.storage.view(context),
  ): RegionOutcome<RegionView> | Promise<RegionOutcome<RegionView>> {
    if (view.type === 'refused') return view;
    this.countRequest(context, view.value);
    const preparing = this.knowledge.prepare(view.value);
    return preparing === undefined ? view : preparing.then(() => this.storage.view(context));
  }

  /** Has a leader learn its region's locks once the region has had enough requests. */
  countRequest(context: kvrpcpb.Context, view: RegionView): void {
    const { locked } = this.knowledge.memory(view);
    if (locked.isDue()) void this.#loadLockedKeys(context, locked);
  }

  async change<Response extends Answer>(
    request: Writer,
    create: (fields: Partial<Response>) => Response,
    change: Change<Response>,
  ): Promise<Response> {
    const { keys, names, needsSafePoint = false, recordLatch } = change;
    const context = contextOf(request);
    const refuse = (regionError: errorpb.Error) => create({ regionError } as Partial<Response>);
    const entered = change.hasEntered
      ? checkRegion(this.storage, context, change)
      : this.enter(request, change, 'write');
    if (entered.type === 'refused') return refuse(entered.error);
    change.whenEntered?.();
    const preparing = this.prepared(context, entered);
    const prepared = types.isPromise(preparing) ? await preparing : preparing;
    if (prepared.type === 'refused') return refuse(prepared.error);
    const latched =
      recordLatch === undefined ? this.latches.acquire(keys, names) : this.latches.acquire([...keys, recordLatch]);
    const queuedAtMs = types.isPromise(latched) ? this.runtime.clock.monotonicMs() : undefined;
    if (queuedAtMs !== undefined) noteWait(context);
    const held = types.isPromise(latched) ? await latched : latched;
    let settled: Promise<void> | undefined;
    try {
      if (queuedAtMs !== undefined && this.hasCallerGone(context, queuedAtMs)) return refuse(callerHasGone);
      const readying = change.whenLatched?.(held);
      const obstacle = types.isPromise(readying) ? await readying : readying;
      if (obstacle !== undefined) return refuse(obstacle);
      // A view is valid until the next wait.
      let view =
        prepared === preparing && held === latched && readying === undefined ? prepared : this.storage.view(context);
      let scope: RequestScope;
      let response: Response;
      while (true) {
        if (needsSafePoint) view = this.withSafePoint(view);
        if (view.type === 'refused') return refuse(view.error);
        scope = this.scopeOf(view.value, held, change.heads?.isCurrent ? change.heads : undefined);
        response = change.decide(scope, view.value, held);
        if (scope.awaited !== undefined) {
          const error = await scope.awaited(context);
          view = error === undefined ? this.storage.view(context) : { type: 'refused', error };
          continue;
        }
        if (scope.unanswered === undefined) break;
        view = await this.#search(context, scope.unanswered);
      }
      const changes = scope.changes.list;
      if (changes.length === 0) {
        if (change.isFinal?.(response) === true) return response;
        // Not awaited here, so that the latches are free meanwhile: refusals on a busy key would each hold it for a round trip.
        return this.storage.confirm(context).then((error) => (error === undefined ? response : refuse(error)));
      }
      assertSound(scope.changes, held, response);
      const taken = change.meetsReservations ? [] : scope.changes.taken;
      const kept = this.reservations.firstKept(context.regionId, taken, request);
      // Not awaited here, since the reservation's own transaction needs the latches.
      if (kept !== undefined) return change.whenReserved?.(kept) ?? this.#changeBehind(kept, request, create, change);
      if (scope.changes.locked.length > 0) this.#noteClient(request);
      // Set in the turn in which the timestamp was computed, so that no read comes between.
      held.visibleFrom = change.computed?.() ?? 0n;
      const { addsData = false } = change;
      if (scope.changes.entries.length > 0) this.#noteEntries(view.value, scope.changes.entries);
      const endWrite = this.caches.beginWrite(view.value, { names: held.names, changes: scope.changes, addsData });
      const outcome = await this.storage.write(context, view.value.term, changes, addsData, scope.changes.needsRoom);
      settled = endWrite(outcome);
      if (outcome.error !== undefined) return refuse(outcome.error);
      if (scope.changes.deleted.length > 0) this.hooks.onDeleted(context, scope.changes.deleted);
      if (scope.changes.unlocked.length > 0)
        for (const { family, key, value } of changes)
          if (family === 'lock' && value === undefined) this.waiters.wake(key);
      return response;
    } finally {
      releaseAfter(settled, held);
    }
  }

  /** Prewrites, requests for locks and heart-beats name their transaction. A reader that pushes a commit does not. */
  #noteClient({ context, primaryLock, startVersion }: Writer & { readonly primaryLock?: Uint8Array }): void {
    if (primaryLock && startVersion) this.notes.noteClient(startVersion, primaryLock, clientOf(context));
  }

  #changeBehind<Response extends Answer>(
    kept: KeptKey,
    request: Writer,
    create: (fields: Partial<Response>) => Response,
    change: Change<Response>,
  ): Promise<Response> {
    const whenReserved = ({ reservation, key }: KeptKey) =>
      create({ regionError: reservation.refusal(key) } as Partial<Response>);
    const again = () => this.change(request, create, { ...change, whenReserved });
    return this.reservations.retryBriefly(whenReserved(kept), contextOf(request), again);
  }

  /**
   * The locks of a region that a query asks for. A lock that ends during the call may be left out.
   * Once the leader knows which keys may be locked, the cost does not depend on the region's entries that expire.
   */
  async findLocks(context: kvrpcpb.Context, query: LockQuery): Promise<kvrpcpb.ScanLocksResponse> {
    const { create } = kvrpcpb.ScanLocksResponse;
    const view = this.storage.view(context);
    if (view.type === 'refused') return create({ regionError: view.error });
    const pass = this.knowledge.memory(view.value).locked.beginPass();
    try {
      return await this.withSnapshot({ context }, create, (snapshot, _safePoint, { locked }) => {
        const names = locked.names();
        return names === undefined ? scanLocks(snapshot, query, pass) : lookUpLocks(snapshot, query, names);
      });
    } finally {
      pass.end();
    }
  }

  /** Reads the region's locks in the background. A region with more marks than the limit is left to its sweeper, which reads them all anyway. */
  async #loadLockedKeys(context: kvrpcpb.Context, locked: LeaderMemory['locked']): Promise<void> {
    locked.follow();
    await this.latches.allReleased();
    // No transaction has the start 0, so the answer stays empty.
    const query = { only: 0n, limit: 1, maxRecords: this.limits.lockedKeys };
    try {
      if ((await this.findLocks(context, query)).regionError !== undefined) locked.postpone();
    } catch (error) {
      locked.postpone();
      this.runtime.logger.debug("a region's locks were not read", { error });
    }
  }

  /** A queue of steps whose callers have given up would keep those who still wait from being served in time. */
  hasCallerGone({ maxExecutionDurationMs = 0 }: kvrpcpb.Context, queuedAtMs: number): boolean {
    return maxExecutionDurationMs > 0 && this.runtime.clock.monotonicMs() - queuedAtMs > maxExecutionDurationMs;
  }

  /** Searches long histories for commits; returns a view of the region as it is afterwards. */
  async #search(context: kvrpcpb.Context, questions: readonly CommitQuestion[]): Promise<RegionOutcome<RegionView>> {
    const opened = await this.storage.snapshot(context);
    if (opened.type === 'refused') return opened;
    try {
      await this.caches.searches.search(opened.value, questions);
    } finally {
      await opened.value.close();
    }
    return this.storage.view(context);
  }

  /** Reads a snapshot of the region, or of the part that holds the users' keys of `range`. */
  async withSnapshot<Response extends Answer>(
    request: { readonly context: kvrpcpb.Context | undefined },
    create: (fields: Partial<Response>) => Response,
    read: (snapshot: RecordSnapshot, safePoint: bigint, memory: LeaderMemory, view: RegionView) => Promise<Response>,
    range?: kvrpcpb.ReadRange,
  ): Promise<Response> {
    const context = contextOf(request);
    const prepared = await this.prepared(context);
    if (prepared.type === 'refused') return create({ regionError: prepared.error } as Partial<Response>);
    const opened = await this.storage.snapshot(context, range);
    if (opened.type === 'refused') return create({ regionError: opened.error } as Partial<Response>);
    const view = this.withSafePoint(this.storage.view(context));
    try {
      if (view.type === 'refused') return create({ regionError: view.error } as Partial<Response>);
      return await read(
        opened.value,
        this.knowledge.safePoint(view.value),
        this.knowledge.memory(view.value),
        view.value,
      );
    } finally {
      await opened.value.close();
    }
  }

  #noteEntries(view: RegionView, events: readonly EntryEvent[]): void {
    const { recent } = this.knowledge.memory(view);
    const isPolled = recent.locks !== undefined && recent.feed === undefined;
    if (isPolled && this.runtime.clock.monotonicMs() - recent.watchedAtMs > watchedForMs) recent.unwatch();
    for (const event of events) {
      if (event.type === 'changed' && event.expiresAtMs !== undefined)
        this.hooks.onExpiry(view.regionId, event.name, event.expiresAtMs);
    }
  }
}

function assertSound({ heads, locked, unlocked }: RecordChanges, held: HeldKeys, response: Answer): void {
  assert(response.regionError === undefined, 'a refused request changes no record');
  assert(locked.length === 0 || unlocked.length === 0, 'a step either takes locks or ends them');
  const isHeld = (name: string): boolean => held.holds(name);
  const areHeld = locked.every(isHeld) && unlocked.every(isHeld) && heads.keys().every(isHeld);
  assert(areHeld, 'a step locks, unlocks and commits only keys whose latches it holds');
}

/** Keys of a write whose outcome is unknown stay held until it is known. */
function releaseAfter(settled: Promise<void> | undefined, held: HeldKeys): void {
  if (settled === undefined) held.release();
  else void settled.then(() => held.release());
}

/** The context of a request. */
export function contextOf({ context }: { readonly context: kvrpcpb.Context | undefined }): kvrpcpb.Context {
  return context ?? emptyContext;
}

/** The context of a request that has none. */
export const emptyContext: kvrpcpb.Context = kvrpcpb.Context.create();
