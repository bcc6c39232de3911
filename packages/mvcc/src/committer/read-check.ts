// A leader checks a transaction's reads in the round that commits its writes. The round does what a commit in two phases does, with latches in
// the place of locks:
//
//   1. Before the round, the check passes the ranges that were read, except those that the leader remembers to be untouched. From then on it
//      notes which keys in them others write.
//   2. The round latches the written keys, keeps readers from them, and fetches the commit timestamp.
//   3. In the turn of the decision, the check looks at the keys that were read and at those that it has noted. A write under way there, which may
//      commit earlier, leaves the transaction to a later round. All later writes commit beyond its timestamp.
import type { errorpb, kvrpcpb } from '@flotilla/protocol';
import { isReservedKey, isReservedRange, keyText } from '@flotilla/region';
import { assert } from '@flotilla/runtime';
import { expiryOf, holdsRange, maxTimestamp } from '@flotilla/txn-format';
import { endOfNames, type NameRange } from '../commits/earliest-changes.ts';
import { IntervalTree } from '../commits/interval-tree.ts';
import type { HeldKeys } from '../latches.ts';
import type { LeaderMemory } from '../memory/region-knowledge.ts';
import { TombstoneRuns } from '../memory/tombstone-runs.ts';
import { checkRegion } from '../region-check.ts';
import { contextOf, type RegionSteps } from '../region-steps.ts';
import type { RegionView } from '../region-storage.ts';
import { byName, findChange, findChangedKey } from '../steps/scan.ts';
import { createShortcutHits } from '../transaction-stats.ts';
import { remembers } from '../watch/watched-region.ts';
import type { Round } from './round.ts';

/** So many written keys in its ranges nearly always end a transaction. Further ones are not kept, and leave the check to the client. */
const maxNotedKeys = 256;
/** Later than every commit. `maxTimestamp` itself would pass the lock of a primary key. */
const anyCommit = maxTimestamp - 1n;
const undecided: ReadVerdict = { type: 'undecided' };

/** What a leader finds of a transaction's reads, up to the last timestamp of its round. */
export type ReadVerdict =
  | { readonly type: 'unchanged' | 'undecided' }
  | { readonly type: 'refused'; readonly error: kvrpcpb.KeyError }
  | { readonly type: 'pending'; readonly writer: HeldKeys };

/** The check of one prewrite's `reads`. */
export class ReadCheck implements Disposable {
  readonly #steps: RegionSteps;
  readonly #request: kvrpcpb.PrewriteRequest;
  readonly #reads: kvrpcpb.CheckedReads;
  readonly #keys: ReadonlyMap<string, Uint8Array>;
  /** Each range with the function that notes a key in it. */
  readonly #ranges = new IntervalTree<(name: string) => void>();
  readonly #stops: (() => void)[] = [];
  /** The keys in the ranges that were written or locked since the pass began, by their `keyText`. */
  readonly #noted = new Map<string, Uint8Array>();
  /** Set if the region holds all ranges. What the check has learned holds only in this term and version of the region. */
  #memory: LeaderMemory | undefined;
  /** What the pass has met. */
  #found: kvrpcpb.KeyError | undefined;
  #firstExpiryMs = Number.POSITIVE_INFINITY;

  constructor(steps: RegionSteps, request: kvrpcpb.PrewriteRequest, reads: kvrpcpb.CheckedReads) {
    this.#steps = steps;
    this.#request = request;
    this.#reads = reads;
    this.#keys = byName(reads.keys);
  }

  [Symbol.dispose](): void {
    for (const stop of this.#stops) stop();
  }

  /** Takes the reads through the region check, and passes the ranges. No latch is held meanwhile, since a pass may be long. */
  begin(): Promise<errorpb.Error | undefined> | errorpb.Error | undefined {
    const { hits, knowledge, limits, maxReadTs, storage } = this.#steps;
    const { ranges } = this.#reads;
    const entered = checkRegion(storage, contextOf(this.#request), this.#reads);
    if (entered.type === 'refused') return entered.error;
    if (!ranges.every((range) => holdsRange(entered.value, range))) return undefined;
    maxReadTs.raise(this.#request.startVersion);
    const memory = knowledge.memory(entered.value);
    const touched: kvrpcpb.ReadRange[] = [];
    const unread: kvrpcpb.ReadRange[] = [];
    for (const range of ranges) {
      const names = { from: keyText(range.startKey), to: keyText(range.endKey) || endOfNames };
      this.#follow(range, names, memory);
      if (this.#isUntouched(names, entered.value, memory)) unread.push(range);
      else touched.push(range);
    }
    hits.unreadRanges += unread.length;
    this.#memory = memory;
    const audited = unread.slice(0, limits.auditedRanges);
    return touched.length + audited.length === 0 ? undefined : this.#passAll(touched, audited, entered.value, memory);
  }

  /** What has become of the reads. An expiry, and a lock that may be pushed, are left to the client's own check. */
  verdict({ held, scope, timestamps, view }: Round): ReadVerdict {
    const steps = this.#steps;
    const upTo = timestamps?.at(-1) as bigint;
    if (this.#found !== undefined) return verdictOn(this.#found, this.#request);
    if (steps.knowledge.memory(view) !== this.#memory) return undecided;
    if (this.#reads.ranges.length > 0)
      for (const name of scope.changes.heads.keys()) for (const note of this.#ranges.at(name)) note(name);
    const keys = [...this.#keys, ...this.#noted];
    const question = { startVersion: this.#request.startVersion, version: upTo, passLocks: [] };
    const error = findChangedKey(keys, question, scope, (_key, value) => steps.hasExpired(value));
    if (error !== undefined) return verdictOn(error, this.#request);
    const writers = this.#holdersInRanges();
    for (const name of this.#keys.keys()) writers.push(steps.latches.firstOf(name) ?? held);
    const writer = writers.find((one) => one !== held && one.visibleFrom > 0n && one.visibleFrom <= upTo);
    if (writer !== undefined) return { type: 'pending', writer };
    const isKnown = this.#noted.size < maxNotedKeys && steps.nowMs() < this.#firstExpiryMs;
    return isKnown ? { type: 'unchanged' } : undecided;
  }

  async #passAll(
    touched: readonly kvrpcpb.ReadRange[],
    audited: readonly kvrpcpb.ReadRange[],
    entered: RegionView,
    memory: LeaderMemory,
  ): Promise<errorpb.Error | undefined> {
    await this.#audit(audited, entered);
    if (touched.length === 0) return undefined;
    // These may have been proposed already.
    await Promise.all(this.#holdersInRanges().map((held) => held.released()));
    const view = this.#steps.storage.view(contextOf(this.#request));
    return view.type === 'refused' ? view.error : await this.#pass(touched, view.value, memory);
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
    this.#ranges.add(names, note);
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
function verdictOn(error: kvrpcpb.KeyError, { claimId, givesWay }: kvrpcpb.PrewriteRequest): ReadVerdict {
  const { locked, takenKey } = error;
  if (locked === undefined) return takenKey === undefined ? { type: 'refused', error } : undecided;
  if (givesWay !== true || claimId !== undefined) return undecided;
  return { type: 'refused', error: { ...error, takenKey: locked.key } };
}
