import { errorpb, kvrpcpb } from '@flotilla/protocol';
import { entriesPrefix, isEntryKey, keyText } from '@flotilla/region';
import { maxTimestamp } from '../../timestamp.ts';
import { lockedError } from '../key-error.ts';
import { isBlocking, snapshotRefusal } from '../read.ts';
import { scanLocks } from '../records/region-locks.ts';
import { isData } from '../records/write-record.ts';
import { contextOf, type RegionSteps } from '../region-steps.ts';
import type { RegionOutcome, RegionView } from '../region-storage.ts';
import type { RequestScope } from '../request-scope.ts';
import { ChangePage } from './change-page.ts';
import { EarliestChanges, type NameRange, type RecentChange } from './earliest-changes.ts';
import { HistoryBudget } from './history-budget.ts';
import { HistoryIndex } from './history-index.ts';
import type { RecentChanges } from './recent-changes.ts';

/** While a lock is open a watcher looks this often, since the lock's client may have died after the commit. */
const lockedWaitMs = 200;

const notReady = errorpb.Error.create({
  message: 'the leader has not read its open locks yet',
  serverIsBusy: { reason: 'locks unknown' },
});

/**
 * The store's side of watches. A watcher reads the changes up to a timestamp as a transaction reads a snapshot: the answer comes only when
 * no lock that could commit up to there is open, and later commits lie beyond it. So that timestamp is the region's watermark.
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
    steps.horizon.raise(upTo);
    await steps.horizon.beforeRange(startKey, endKey, upTo);
    const regionError = await steps.storage.confirm(context);
    if (regionError !== undefined) return create({ regionError });
    await this.#beginWatching(context);
    const view = this.#watchedView(context);
    if (view.type === 'refused') return create({ regionError: view.error });
    const scope = steps.scopeOf(view.value);
    const { recent } = steps.knowledge.memory(view.value);
    const errors = this.#blockingLocks(request, recent, scope);
    if (errors.length > 0) return create({ errors });
    if (this.#remembers(view.value, after)) {
      steps.hits.commitList += 1;
      return changesFrom(recent.commits, request, scope, steps);
    }
    const refusal = snapshotRefusal(after, scope.safePoint);
    return refusal === undefined ? this.#readHistory(request, recent) : create({ errors: [refusal] });
  }

  async awaitChange(request: kvrpcpb.AwaitChangeRequest): Promise<kvrpcpb.AwaitChangeResponse> {
    const { create } = kvrpcpb.AwaitChangeResponse;
    const { knowledge, runtime } = this.#steps;
    const view = this.#steps.storage.view(contextOf(request));
    if (view.type === 'refused') return create({ regionError: view.error });
    const { recent } = knowledge.memory(view.value);
    if (recent.locks === undefined || !this.#remembers(view.value, request.after))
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

  close(): void {
    for (const end of [...this.#waits]) end(maxTimestamp);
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

  /** Takes a step of the index's pass. Until that has ended, the answer has no changes, and lets the watcher ask again from the same place. */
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

  /** Whether the leader remembers every commit after a timestamp. */
  #remembers(view: RegionView, after: bigint): boolean {
    const { knowledge } = this.#steps;
    const { began, recent } = knowledge.memory(view);
    return knowledge.knowsReads(view) && after >= began && after >= recent.commits.forgottenUpTo;
  }

  #watchedView(context: kvrpcpb.Context): RegionOutcome<RegionView> {
    const view = this.#steps.withSafePoint(this.#steps.storage.view(context));
    if (view.type === 'refused' || this.#steps.knowledge.memory(view.value).recent.hasAllLocks) return view;
    return { type: 'refused', error: notReady };
  }

  /** Has the leader follow the region's locks, beginning with those that are there or being written. */
  async #beginWatching(context: kvrpcpb.Context): Promise<void> {
    const steps = this.#steps;
    const view = await steps.prepared(context);
    if (view.type === 'refused') return;
    const { recent } = steps.knowledge.memory(view.value);
    recent.watchedAtMs = steps.runtime.clock.monotonicMs();
    await recent.followLocks(async () => {
      const latched = steps.latches.firsts().flatMap(({ names }) => names);
      const query = { maxVersion: maxTimestamp, startKey: entriesPrefix, limit: Number.POSITIVE_INFINITY };
      const found = await steps.withSnapshot({ context }, kvrpcpb.ScanLocksResponse.create, (snapshot) =>
        scanLocks(snapshot, query),
      );
      if (found.regionError !== undefined) return undefined;
      const locked = found.locks.filter(({ key }) => isEntryKey(key));
      return [
        ...latched.map((name) => [name, 0n] as const),
        ...locked.map(({ key, lockVersion }) => [keyText(key), lockVersion] as const),
      ];
    });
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
      if (!isOpen && this.#steps.latches.firstOf(key) === undefined) locks?.delete(name);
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
    const write = records.writeAt(change.commit);
    if (write === undefined || !isData(write.kind)) continue;
    const value = write.kind === 'put' ? records.valueOf(write) : undefined;
    if (page.add(key, { at: change.commit, write }, value)) return page.answer(key, change.commit);
  }
  return earliest.to < range.to ? page.answer(Buffer.from(earliest.to, 'latin1')) : page.answer();
}

function byKeyAndCommit(left: RecentChange, right: RecentChange): number {
  if (left.name !== right.name) return left.name < right.name ? -1 : 1;
  return Number(left.commit - right.commit);
}

function rangeOf({ endKey, startKey }: kvrpcpb.ReadRange): NameRange {
  return { from: keyText(startKey), to: keyText(endKey) };
}
