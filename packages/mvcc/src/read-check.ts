// A leader checks a transaction's reads in the step that commits its writes. The step does what a commit in two phases does, with latches in
// the place of locks:
//
//   1. Before it latches, it passes the ranges that were read, except those that it remembers to be untouched. From then on it notes which keys
//      in them others write.
//   2. It latches the written keys, keeps readers from them, and fetches the commit timestamp. Later writes commit beyond that timestamp.
//   3. It waits for the writes under way that may change what was read up to that timestamp.
//   4. It checks the keys that were read and those that it has noted, in the turn of its decision.
//
// Invariant: a check waits only for steps that commit earlier than its own, so no two wait for each other.
import { type errorpb, kvrpcpb } from '@flotilla/protocol';
import { isReservedKey, isReservedRange, keyText } from '@flotilla/region';
import { assert } from '@flotilla/runtime';
import { expiryOf, holdsRange, laterOf, maxTimestamp } from '@flotilla/txn-format';
import { endOfNames, type NameRange } from './commits/earliest-changes.ts';
import { IntervalTree } from './commits/interval-tree.ts';
import { fetchTimestamps } from './entries/step-timestamps.ts';
import type { HeldKeys } from './latches.ts';
import type { LeaderMemory } from './memory/region-knowledge.ts';
import { TombstoneRuns } from './memory/tombstone-runs.ts';
import { checkRegion } from './region-check.ts';
import { contextOf, type RegionSteps } from './region-steps.ts';
import type { RegionView } from './region-storage.ts';
import type { RequestScope } from './request-scope.ts';
import type { ReadVerdict } from './steps/prewrite.ts';
import { byName, findChange, findChangedKey } from './steps/scan.ts';
import { createShortcutHits } from './transaction-stats.ts';
import { remembers } from './watch/watched-region.ts';

/** So many written keys in its ranges nearly always end a transaction. Further ones are not kept, and leave the check to the client. */
const maxNotedKeys = 256;
/** Later than every commit. `maxTimestamp` itself would pass the lock of a primary key. */
const anyCommit = maxTimestamp - 1n;
const undecided: ReadVerdict = { type: 'undecided' };

/** The steps that check reads, each with the arrival of its commit timestamp. */
const stamps = new WeakMap<HeldKeys, Promise<unknown>>();

/** The check of one prewrite's `reads`. */
export class ReadCheck {
  readonly #steps: RegionSteps;
  readonly #request: kvrpcpb.PrewriteRequest;
  readonly #reads: kvrpcpb.CheckedReads;
  readonly #keys: ReadonlyMap<string, Uint8Array>;
  readonly #ranges = new IntervalTree<kvrpcpb.ReadRange>();
  readonly #stops: (() => void)[] = [];
  /** The keys in the ranges that were written or locked since the pass began, by their `keyText`. */
  readonly #noted = new Map<string, Uint8Array>();
  /** Set once the ranges are passed. What the check has learned holds only in this term and version of the region. */
  #memory: LeaderMemory | undefined;
  /** What the pass has met. */
  #found: kvrpcpb.KeyError | undefined;
  #firstExpiryMs = Number.POSITIVE_INFINITY;
  #commit: bigint | undefined;

  constructor(steps: RegionSteps, request: kvrpcpb.PrewriteRequest, reads: kvrpcpb.CheckedReads) {
    this.#steps = steps;
    this.#request = request;
    this.#reads = reads;
    this.#keys = byName(reads.keys);
  }

  /** Runs the prewrite's step once the ranges are passed. The step calls `whenLatched` and `verdict`. */
  async around(step: () => Promise<kvrpcpb.PrewriteResponse>): Promise<kvrpcpb.PrewriteResponse> {
    try {
      const regionError = await this.#begin();
      return regionError === undefined ? await step() : kvrpcpb.PrewriteResponse.create({ regionError });
    } finally {
      for (const stop of this.#stops) stop();
    }
  }

  /** Fetches the commit timestamp, and waits until the region's data have all that commits up to it, or a lock in its place. */
  async whenLatched(held: HeldKeys): Promise<undefined> {
    this.#commit = undefined;
    if (this.#memory === undefined || this.#found !== undefined) return;
    const { latches, maxReadTs } = this.#steps;
    // Readers wait from now on, since one that comes later may have a later timestamp than the one that is fetched here.
    held.visibleFrom = 1n;
    maxReadTs.raise(this.#request.startVersion);
    // A computed commit may be one above the scheduler's last timestamp. No commit is as late as the second of two.
    const stamp = fetchTimestamps(this.#steps, 2).then((fetched) => {
      held.visibleFrom = fetched?.reduce(laterOf) ?? 0n;
    });
    stamps.set(held, stamp);
    await stamp;
    const commit = held.visibleFrom;
    if (commit === 0n) return;
    maxReadTs.raise(commit);
    const writers = new Set(this.#holdersInRanges());
    for (const [name, key] of this.#keys) writers.add(latches.firstOf(key, name) ?? held);
    writers.delete(held);
    if (writers.size > 0) await Promise.all([...writers].map((writer) => outlast(writer, commit)));
    this.#commit = commit;
  }

  /** What has become of the reads. An expiry, and a lock that may be pushed, are left to the client's own check. */
  verdict(scope: RequestScope, view: RegionView): ReadVerdict {
    const steps = this.#steps;
    const commit = this.#commit;
    if (this.#found !== undefined) return verdictOn(this.#found, this.#request);
    if (commit === undefined || steps.knowledge.memory(view) !== this.#memory) return undecided;
    const keys = [...this.#keys, ...this.#noted];
    const question = { startVersion: this.#request.startVersion, version: commit, passLocks: [] };
    const error = findChangedKey(keys, question, scope, (_key, value) => steps.hasExpired(value));
    if (error !== undefined) return verdictOn(error, this.#request);
    const isKnown = this.#noted.size < maxNotedKeys && steps.nowMs() < this.#firstExpiryMs;
    return isKnown ? { type: 'unchanged', commit } : undecided;
  }

  /** Takes the reads through the region check, and passes the ranges. No latch is held meanwhile, since a pass may be long. */
  async #begin(): Promise<errorpb.Error | undefined> {
    const { knowledge, limits, storage } = this.#steps;
    const { ranges } = this.#reads;
    const entered = checkRegion(storage, contextOf(this.#request), this.#reads);
    if (entered.type === 'refused') return entered.error;
    if (!ranges.every((range) => holdsRange(entered.value, range))) return undefined;
    const memory = knowledge.memory(entered.value);
    const touched: kvrpcpb.ReadRange[] = [];
    const unread: kvrpcpb.ReadRange[] = [];
    for (const range of ranges) {
      const names = { from: keyText(range.startKey), to: keyText(range.endKey) || endOfNames };
      this.#follow(range, names, memory);
      if (this.#isUntouched(names, entered.value, memory)) unread.push(range);
      else touched.push(range);
    }
    this.#steps.hits.unreadRanges += unread.length;
    if (limits.auditedRanges > 0) await this.#audit(unread.slice(0, limits.auditedRanges), entered.value);
    if (touched.length > 0) {
      // These may have been proposed already.
      await Promise.all(this.#holdersInRanges().map((held) => held.released()));
      const view = storage.view(contextOf(this.#request));
      if (view.type === 'refused') return view.error;
      const refusal = await this.#pass(touched, view.value, memory);
      if (refusal !== undefined) return refusal;
    }
    this.#memory = memory;
    return undefined;
  }

  /** Whether a pass would find nothing. The leader notes commits, locks and expiries before it proposes them, so no write under way escapes. */
  #isUntouched(names: NameRange, view: RegionView, { locked, recent }: LeaderMemory): boolean {
    const start = this.#request.startVersion;
    if (!remembers(this.#steps, view, start) || locked.mayHaveLockOrExpiryIn(names)) return false;
    return recent.commits.anyAfter(start, names) === 0n;
  }

  /** Asserts that a pass without any cache finds nothing in ranges that count as untouched, in the data of the moment of that decision. */
  async #audit(ranges: readonly kvrpcpb.ReadRange[], view: RegionView): Promise<void> {
    const snapshot = ranges.length === 0 ? undefined : view.snapshot?.();
    if (snapshot === undefined) return;
    const question = { startVersion: this.#request.startVersion, version: anyCommit, passLocks: [] };
    const isExpired = (_key: Uint8Array, value: Uint8Array): boolean => expiryOf(value) !== undefined;
    const { limits } = this.#steps;
    const help = { isExpired, limits, tombstones: new TombstoneRuns(limits, createShortcutHits()) };
    try {
      for (const range of ranges) {
        const found = await findChange(snapshot, range, question, help);
        assert(found === undefined, 'a range that is not read again has no later commit, lock or expiry', { found });
      }
    } finally {
      await snapshot.close();
    }
  }

  #follow(range: kvrpcpb.ReadRange, names: NameRange, { recent }: LeaderMemory): void {
    // A scan of other keys jumps over those of collections.
    const hidesReserved = !isReservedRange(range.startKey, range.endKey);
    const note = (name: string): void => {
      if (this.#noted.size === maxNotedKeys) return;
      const key = Buffer.from(name, 'latin1');
      if (!(hidesReserved && isReservedKey(key))) this.#noted.set(name, key);
    };
    this.#ranges.add(names, range);
    this.#stops.push(recent.followProposals(names, note));
  }

  #holdersInRanges(): HeldKeys[] {
    if (this.#reads.ranges.length === 0) return [];
    return this.#steps.latches.firsts().filter(({ names }) => names.some((name) => this.#ranges.at(name).length > 0));
  }

  /** No quorum confirms the leader here, since the commit is written for its term. */
  async #pass(
    ranges: readonly kvrpcpb.ReadRange[],
    view: RegionView,
    { locked, tombstones }: LeaderMemory,
  ): Promise<errorpb.Error | undefined> {
    const steps = this.#steps;
    const question = { startVersion: this.#request.startVersion, version: anyCommit, passLocks: [] };
    const isExpired = (_key: Uint8Array, value: Uint8Array): boolean => {
      this.#firstExpiryMs = Math.min(this.#firstExpiryMs, expiryOf(value) ?? Number.POSITIVE_INFINITY);
      return false;
    };
    const locks = steps.knowledge.memory(view).locked === locked ? locked.beginReading() : undefined;
    const help = { isExpired, limits: steps.limits, mayBeLocked: locks?.mayBeLocked, tombstones };
    try {
      const only = ranges.length === 1 ? ranges[0] : undefined;
      const atOnce = view.snapshot?.(only);
      const opened = atOnce
        ? ({ type: 'done', value: atOnce } as const)
        : await steps.storage.snapshot(contextOf(this.#request), only);
      if (opened.type === 'refused') return opened.error;
      try {
        for (const range of ranges) this.#found ??= await findChange(opened.value, range, question, help);
      } finally {
        await opened.value.close();
      }
    } finally {
      locks?.end();
    }
    return undefined;
  }
}

/** The verdict on reads whose check has met an error. A first run gives way to a lock, as it does in the client's check. */
export function verdictOn(error: kvrpcpb.KeyError, { claimId, givesWay }: kvrpcpb.PrewriteRequest): ReadVerdict {
  const { locked, takenKey } = error;
  if (locked === undefined) return takenKey === undefined ? { type: 'refused', error } : undecided;
  if (givesWay !== true || claimId !== undefined) return undecided;
  return { type: 'refused', error: { ...error, takenKey: locked.key } };
}

/** Waits for the holder of a latch, if what it writes may commit up to a timestamp. */
async function outlast(writer: HeldKeys, commit: bigint): Promise<void> {
  const released = writer.released();
  const stamp = stamps.get(writer);
  if (stamp !== undefined) await stamp;
  if (writer.visibleFrom > 0n && writer.visibleFrom <= commit) await released;
}
