import { kvrpcpb } from '@flotilla/protocol';
import { maxTimestamp } from '@flotilla/txn-format';
import { EarliestChanges, type RecentChange } from '../commits/earliest-changes.ts';
import { HistoryBudget } from '../commits/history-budget.ts';
import { HistoryIndex } from '../commits/history-index.ts';
import type { RecentChanges } from '../commits/recent-changes.ts';
import { lockedError } from '../key-error.ts';
import { contextOf, type RegionSteps } from '../region-steps.ts';
import type { RequestScope } from '../request-scope.ts';
import { isBlocking, snapshotRefusal } from '../steps/read.ts';
import { ChangePage, changeOf } from './change-page.ts';
import { beginWatching, rangeOf, remembers, watchedView } from './watched-region.ts';

/** While a lock is open a watcher looks this often, since the lock's client may have died after the commit. */
const lockedWaitMs = 200;

/**
 * Answers watches that catch up, and those that poll because they have no feed. A watcher reads the changes up to a timestamp as a transaction
 * reads a snapshot: the answer comes only when no lock that could commit up to there is open, and later commits lie beyond it.
 */
export class ChangeReads {
  readonly #steps: RegionSteps;
  readonly #budget: HistoryBudget;
  readonly #waits = new Set<(latest: bigint) => void>();

  constructor(steps: RegionSteps) {
    this.#steps = steps;
    this.#budget = new HistoryBudget(steps.runtime.timers, steps.limits.historyBytes);
  }

  async read(request: kvrpcpb.ReadChangesRequest): Promise<kvrpcpb.ReadChangesResponse> {
    const steps = this.#steps;
    const { create } = kvrpcpb.ReadChangesResponse;
    const { after, endKey, startKey, upTo } = request;
    const context = contextOf(request);
    const entered = steps.enter(request, { ranges: [request] });
    if (entered.type === 'refused') return create({ regionError: entered.error });
    steps.maxReadTs.raise(upTo);
    await steps.maxReadTs.beforeRange(startKey, endKey, upTo);
    const regionError = await steps.storage.confirm(context);
    if (regionError !== undefined) return create({ regionError });
    await beginWatching(steps, context);
    const view = watchedView(steps, context);
    if (view.type === 'refused') return create({ regionError: view.error });
    const scope = steps.scopeOf(view.value);
    const { recent } = steps.knowledge.memory(view.value);
    const errors = this.#blockingLocks(request, recent, scope);
    if (errors.length > 0) return create({ errors });
    if (remembers(steps, view.value, after)) {
      steps.hits.commitList += 1;
      return changesFrom(recent.commits, request, scope, steps);
    }
    const refusal = snapshotRefusal(after, scope.safePoint);
    return refusal === undefined ? this.#readHistory(request, recent) : create({ errors: [refusal] });
  }

  async awaitChange(request: kvrpcpb.AwaitChangeRequest): Promise<kvrpcpb.AwaitChangeResponse> {
    const { create } = kvrpcpb.AwaitChangeResponse;
    const { knowledge, runtime } = this.#steps;
    const view = this.#steps.enter(request, { ranges: [request] });
    if (view.type === 'refused') return create({ regionError: view.error });
    const { recent } = knowledge.memory(view.value);
    if (recent.locks === undefined || !remembers(this.#steps, view.value, request.after))
      return create({ latest: maxTimestamp });
    recent.watchedAtMs = runtime.clock.monotonicMs();
    const range = rangeOf(request);
    const latest = recent.commits.anyAfter(request.after, range);
    if (latest > 0n) return create({ latest });
    let isLocked = false;
    for (const name of recent.locks.keys()) isLocked ||= range.from <= name && name < range.to;
    return new Promise((resolve) => {
      const end = (found: bigint): void => {
        timer.cancel();
        stopListening();
        this.#waits.delete(end);
        resolve(create({ latest: found }));
      };
      const waitMs = isLocked ? Math.min(lockedWaitMs, request.waitMs) : request.waitMs;
      const timer = runtime.timers.after(waitMs, () => end(isLocked ? maxTimestamp : 0n));
      const stopListening = recent.listen(range, end);
      this.#waits.add(end);
    });
  }

  /** Has the callers of `awaitChange` ask again. */
  endWaits(): void {
    for (const end of [...this.#waits]) end(maxTimestamp);
  }

  close(): void {
    this.endWaits();
    this.#budget.close();
  }

  async #readHistory(request: kvrpcpb.ReadChangesRequest, recent: RecentChanges): Promise<kvrpcpb.ReadChangesResponse> {
    const { after, upTo } = request;
    const range = rangeOf(request);
    const index = [...recent.indexes].find((one) => one.serves(range, after)) ?? new HistoryIndex(range, after, upTo);
    recent.indexes.add(index);
    let isWorthKeeping = this.#budget.has(index);
    try {
      const response = await this.#readIndex(request, index);
      isWorthKeeping ||= response.resumeKey.length > 0 || (response.changes.length > 0 && response.upTo < upTo);
      return response;
    } finally {
      if (isWorthKeeping) {
        recent.commits.hold(upTo);
        this.#budget.keep(index, recent.indexes);
      } else if (!this.#budget.has(index)) recent.indexes.delete(index);
    }
  }

  /** Takes a step of the index's pass. Until that has ended, the answer has no changes, and lets the watcher ask again from the same key. */
  async #readIndex(request: kvrpcpb.ReadChangesRequest, index: HistoryIndex): Promise<kvrpcpb.ReadChangesResponse> {
    const steps = this.#steps;
    const { create } = kvrpcpb.ReadChangesResponse;
    const { after, firstAfter, upTo } = request;
    if (!index.isComplete) {
      const step = await steps.withSnapshot(request, create, (snapshot) =>
        index.extend(snapshot, steps.limits).then(() => create()),
      );
      if (step.regionError !== undefined) return step;
    }
    if (!index.isComplete || (index.upTo <= after && after < upTo)) {
      const { from } = rangeOf(request);
      // The range may begin in an earlier region.
      const name = index.firstName !== undefined && index.firstName > from ? index.firstName : from;
      return create({ upTo, resumeKey: Buffer.from(name, 'latin1'), resumeAfter: name === from ? firstAfter : 0n });
    }
    const view = steps.withSafePoint(steps.storage.view(contextOf(request)));
    if (view.type === 'refused') return create({ regionError: view.error });
    const scope = steps.scopeOf(view.value);
    const refusal = snapshotRefusal(after, scope.safePoint);
    if (refusal !== undefined) return create({ errors: [refusal] });
    steps.hits.historyIndex += 1;
    return changesFrom(index, index.upTo < upTo ? { ...request, upTo: index.upTo } : request, scope, steps);
  }

  #blockingLocks(
    request: kvrpcpb.ReadChangesRequest,
    { locks }: RecentChanges,
    scope: RequestScope,
  ): kvrpcpb.KeyError[] {
    const { from, to } = rangeOf(request);
    const reader = { version: request.upTo, passLocks: request.passLocks };
    const errors: kvrpcpb.KeyError[] = [];
    for (const [name, start] of locks ?? []) {
      if (name < from || name >= to || start > request.upTo || request.passLocks.includes(start)) continue;
      const key = Buffer.from(name, 'latin1');
      const { lock } = scope.records(key);
      if (lock !== undefined && isBlocking(lock, key, reader)) errors.push(lockedError(key, lock));
      const isOpen = lock?.kind === 'put' || lock?.kind === 'delete';
      if (!isOpen && this.#steps.latches.firstOf(name) === undefined) locks?.delete(name);
      if (errors.length >= this.#steps.limits.locksPerRead) break;
    }
    return errors;
  }
}

/** Reads the records of the earliest commits that a source names. The source knows all commits that the request asks for. */
function changesFrom(
  source: Pick<HistoryIndex, 'gather'>,
  request: kvrpcpb.ReadChangesRequest,
  scope: RequestScope,
  { hits, limits }: RegionSteps,
): kvrpcpb.ReadChangesResponse {
  const range = rangeOf(request);
  const earliest = new EarliestChanges(range, request.upTo, limits.changesPerRead);
  source.gather(request.after, earliest);
  const { changes, upTo } = earliest;
  if (upTo < request.upTo || earliest.to < range.to) hits.earliestChanges += 1;
  const found = changes
    .filter(({ commit, name }) => name !== range.from || commit > request.firstAfter)
    .sort(byKeyAndCommit);
  const refusal =
    found.some(({ commit }) => commit <= scope.safePoint) && snapshotRefusal(request.after, scope.safePoint);
  if (refusal) return kvrpcpb.ReadChangesResponse.create({ errors: [refusal] });
  const page = new ChangePage(upTo, limits.changeBytesPerRead);
  for (const [position, change] of found.entries()) {
    const previous = found[position - 1];
    if (previous !== undefined && byKeyAndCommit(previous, change) === 0) continue;
    const key = Buffer.from(change.name, 'latin1');
    const records = scope.records(key, change.name);
    const stored = changeOf(records, change.commit, records.writeAt(change.commit), request.withPrevious === true);
    if (stored !== undefined && page.add(stored)) return page.answer(key, change.commit);
  }
  return earliest.to < range.to ? page.answer(Buffer.from(earliest.to, 'latin1')) : page.answer();
}

function byKeyAndCommit(left: RecentChange, right: RecentChange): number {
  if (left.name !== right.name) return left.name < right.name ? -1 : 1;
  return Number(left.commit - right.commit);
}
