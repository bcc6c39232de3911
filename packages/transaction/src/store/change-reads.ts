import { errorpb, kvrpcpb } from '@flotilla/protocol';
import { entriesPrefix, isEntryKey, keyText } from '@flotilla/region';
import { maxTimestamp } from '../timestamp.ts';
import { changesInHistory } from './change-history.ts';
import { ChangePage } from './change-page.ts';
import type { NameRange, RecentChange } from './commit-list.ts';
import { lockedError } from './key-error.ts';
import { isBlocking, snapshotRefusal } from './read.ts';
import type { RecentChanges } from './recent-changes.ts';
import { scanLocks } from './region-locks.ts';
import { contextOf, type RegionSteps } from './region-steps.ts';
import type { RegionOutcome, RegionView } from './region-storage.ts';
import type { RequestScope } from './request-scope.ts';
import { isData } from './write-record.ts';

/** Remembered changes that one request reads, which holds up the thread. */
const maxRecentChanges = 1_024;
const maxReportedLocks = 256;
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
  readonly #waits = new Set<(latest: bigint) => void>();

  constructor(steps: RegionSteps) {
    this.#steps = steps;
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
    if (this.#remembers(view.value, after)) return changesInMemory(request, recent, scope);
    return steps.withSnapshot(request, create, async (snapshot, safePoint) => {
      const refusal = snapshotRefusal(after, safePoint);
      return refusal === undefined ? changesInHistory(snapshot, request) : create({ errors: [refusal] });
    });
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
      if (errors.length >= maxReportedLocks) break;
    }
    return errors;
  }
}

function changesInMemory(
  request: kvrpcpb.ReadChangesRequest,
  recent: RecentChanges,
  scope: RequestScope,
): kvrpcpb.ReadChangesResponse {
  const range = rangeOf(request);
  const { changes, upTo } = recent.commits.between(request.after, request.upTo, range, maxRecentChanges);
  const found = changes
    .filter(({ commit, name }) => name !== range.from || commit > request.firstAfter)
    .sort(byKeyAndCommit);
  const refusal =
    found.some(({ commit }) => commit <= scope.safePoint) && snapshotRefusal(request.after, scope.safePoint);
  if (refusal) return kvrpcpb.ReadChangesResponse.create({ errors: [refusal] });
  const page = new ChangePage(upTo);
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
  return page.answer();
}

function byKeyAndCommit(left: RecentChange, right: RecentChange): number {
  if (left.name !== right.name) return left.name < right.name ? -1 : 1;
  return Number(left.commit - right.commit);
}

function rangeOf({ endKey, startKey }: kvrpcpb.ReadRange): NameRange {
  return { from: keyText(startKey), to: keyText(endKey) };
}
