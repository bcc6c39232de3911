import { kvrpcpb } from '@flotilla/protocol';
import { isEntryKey } from '@flotilla/region';
import { noteWait } from '@flotilla/runtime';
import { hasTimeToLive, laterOf, leaderTimestamp, withFixedExpiry } from '@flotilla/txn-format';
import { retryableError, takenError } from './key-error.ts';
import { isPatch, PatchWriter } from './patches/patch-writer.ts';
import { ReadCheck } from './read-check.ts';
import { checkRegion } from './region-check.ts';
import { type Change, contextOf, type RegionSteps } from './region-steps.ts';
import type { RegionView } from './region-storage.ts';
import { isAscending } from './request-scope.ts';
import { notePrewrite } from './request-span.ts';
import type { KeptKey, KeyReservations } from './reservations/key-reservations.ts';
import { lockToAwait, type PrewriteFacts, prewrite } from './steps/prewrite.ts';
import type { TransactionCounts } from './transaction-stats.ts';

/** No search for deadlocks sees a prewrite that waits in the store, so the wait is short whatever the client allows. */
const maxPrewriteWaitMs = 100;

const noTimestamp = retryableError('the leader gets no timestamp from the scheduler');

type AwaitUnlock = (request: kvrpcpb.AwaitUnlockRequest) => Promise<unknown>;

/** Answers prewrites: chooses the step for one with patches or without, waits behind a lock, and ends the transaction's reservation. */
export class Prewrites {
  readonly #steps: RegionSteps;
  readonly #reservations: KeyReservations;
  readonly #patches: PatchWriter;
  readonly #counts: TransactionCounts;
  readonly #awaitUnlock: AwaitUnlock;
  #isClosed = false;

  constructor(steps: RegionSteps, counts: TransactionCounts, awaitUnlock: AwaitUnlock) {
    this.#steps = steps;
    this.#reservations = steps.reservations;
    this.#patches = new PatchWriter(steps);
    this.#counts = counts;
    this.#awaitUnlock = awaitUnlock;
  }

  /** From now on, a prewrite that has waited for a lock does not wait again. */
  close(): void {
    this.#isClosed = true;
  }

  async prewrite(asked: kvrpcpb.PrewriteRequest): Promise<kvrpcpb.PrewriteResponse> {
    // The run under an aborted reservation may have no lock yet, whose rollback would stop it.
    const age = this.#reservations.of(asked)?.age;
    if (age !== undefined && this.#steps.notes.isAbortOrdered(age))
      return kvrpcpb.PrewriteResponse.create({ errors: [retryableError('an operator has aborted the transaction')] });
    if (asked.mutations.some(isPatch)) return this.#commitPatches(asked);
    let request = asked;
    if (asked.minCommitTs === leaderTimestamp) {
      const fresh = await this.#steps.freshTimestamp();
      if (fresh === undefined) return kvrpcpb.PrewriteResponse.create({ errors: [noTimestamp], lacksTimestamp: true });
      request = { ...asked, minCommitTs: fresh + 1n };
    }
    let computed = 0n;
    let lock: kvrpcpb.LockInfo | undefined;
    const keys = request.mutations.map(({ key }) => key);
    // A transaction that has locked keys for update has more to lose, and first waits briefly.
    const givesWay = request.givesWay === true && !request.mutations.some(({ pessimistic }) => pessimistic);
    const check = request.reads && new ReadCheck(this.#steps, request, request.reads);
    const step: Change<kvrpcpb.PrewriteResponse> = {
      keys,
      whenLatched: (held) => check?.whenLatched(held),
      whenEntered: () => {
        if (request.maxCommitTs > 0n) this.#steps.knowledge.doubtReadsFrom(request.maxCommitTs);
      },
      decide: (scope, view) => {
        notePrewrite(view.meter, request);
        const facts = this.#factsFor(request, view, check && (() => check.verdict(scope, view)));
        const outcome = prewrite(withExpiries(request, facts.nowMs), scope, facts);
        computed = outcome.computed;
        lock = lockToAwait(request, outcome.response, scope);
        return outcome.response;
      },
      computed: () => computed,
      whenReserved: givesWay ? (kept) => kvrpcpb.PrewriteResponse.create(this.giveWay(kept)) : undefined,
      addsData: request.mutations.some(({ op }) => op === kvrpcpb.Op.Put),
      isFinal: (decided) => hasOnlyConflicts(decided) || lock !== undefined,
      needsSafePoint: true,
    };
    const { create } = kvrpcpb.PrewriteResponse;
    const change = () =>
      this.#isPage(request, keys) ? this.#changePage(request, step) : this.#steps.change(request, create, step);
    const response = await (check?.around(change) ?? change());
    this.#counts.prewritten(response);
    if (response.regionError !== undefined) return response;
    if (lock !== undefined) return this.#prewriteBehind(lock, asked);
    if (request.endsClaim === true && response.errors.length === 0)
      this.#reservations.end(this.#reservations.of(request));
    return response;
  }

  /** Whether a prewrite is as large as a page of a load, and has its keys in the order in which clients send them. */
  #isPage(request: kvrpcpb.PrewriteRequest, keys: readonly Uint8Array[]): boolean {
    const { limits, storage } = this.#steps;
    if (keys.length < limits.rowsPerCommit || !isAscending(keys, (key) => key)) return false;
    const ends = [keys[0], keys.at(-1)] as Uint8Array[];
    return checkRegion(storage, contextOf(request), { keys: ends }).type === 'done';
  }

  async #changePage(request: kvrpcpb.PrewriteRequest, step: Change<kvrpcpb.PrewriteResponse>) {
    using heads = this.#steps.readHeads(contextOf(request));
    await heads.read(step.keys);
    return await this.#steps.change(request, kvrpcpb.PrewriteResponse.create, { ...step, heads });
  }

  async #commitPatches(request: kvrpcpb.PrewriteRequest): Promise<kvrpcpb.PrewriteResponse> {
    const response = await this.#patches.commit(request);
    this.#counts.prewritten(response);
    if (request.endsClaim === true && response.onePcCommitTs > 0n)
      this.#reservations.end(this.#reservations.of(request));
    return response;
  }

  /** The answer of a transaction that yields to a reservation. */
  giveWay({ reservation, key }: KeptKey): { readonly errors: kvrpcpb.KeyError[] } {
    reservation.noteInTheWay();
    this.#counts.add('conflicts');
    return { errors: [takenError(key)] };
  }

  #factsFor(
    { hasNoSnapshot, isRepeated, startVersion }: kvrpcpb.PrewriteRequest,
    view: RegionView,
    checkReads?: PrewriteFacts['checkReads'],
  ): PrewriteFacts {
    const { knowledge, maxReadTs } = this.#steps;
    const memory = knowledge.memory(view);
    // The first copy may still come, and then has to find this one's commit.
    if (isRepeated === true) memory.repeatedUpTo = laterOf(memory.repeatedUpTo, startVersion);
    return {
      maxReadTs: knowledge.knowsReads(view) ? maxReadTs.value : undefined,
      nowMs: this.#steps.nowMs(),
      mayBeApplied: hasNoSnapshot !== true || startVersion <= knowledge.mayBeAppliedUpTo(view),
      checkReads,
    };
  }

  async #prewriteBehind(
    { key, lockVersion }: kvrpcpb.LockInfo,
    request: kvrpcpb.PrewriteRequest,
  ): Promise<kvrpcpb.PrewriteResponse> {
    const { clock } = this.#steps.runtime;
    const waitMs = Math.min(request.waitMs, maxPrewriteWaitMs);
    const beganMs = clock.monotonicMs();
    noteWait(request.context);
    await this.#awaitUnlock(kvrpcpb.AwaitUnlockRequest.create({ context: request.context, key, lockVersion, waitMs }));
    const waitedMs = clock.monotonicMs() - beganMs;
    const leftMs = this.#isClosed ? 0 : Math.floor(waitMs - waitedMs);
    const response = await this.prewrite({ ...request, waitMs: Math.max(0, leftMs) });
    return { ...response, lockWaitMs: Math.round(waitedMs) + (response.lockWaitMs ?? 0) };
  }
}

/**
 * A conflict is a commit or rollback that has been applied, and is never taken back. After a failed precondition the client reads, and
 * giving way is never wrong.
 */
function hasOnlyConflicts({ errors }: kvrpcpb.PrewriteResponse): boolean {
  return (
    errors.length > 0 && errors.every(({ conflict, takenKey }) => conflict !== undefined || takenKey !== undefined)
  );
}

/** Turns the times to live of a prewrite's entries into expiries. */
function withExpiries(request: kvrpcpb.PrewriteRequest, nowMs: number): kvrpcpb.PrewriteRequest {
  if (!request.mutations.some(({ key, value }) => isEntryKey(key) && hasTimeToLive(value))) return request;
  const mutations = request.mutations.map((one) => {
    const value = isEntryKey(one.key) ? withFixedExpiry(one.value, nowMs) : one.value;
    return value === one.value ? one : { ...one, value };
  });
  return { ...request, mutations };
}
