import { types } from 'node:util';
import { kvrpcpb } from '@flotilla/protocol';
import { isEntryKey } from '@flotilla/region';
import { noteWait } from '@flotilla/runtime';
import { leaderTimestamp } from '@flotilla/txn-format';
import { retryableError, takenError } from '../key-error.ts';
import type { PageHeads } from '../memory/page-heads.ts';
import type { KeyRecords } from '../records/key-records.ts';
import { type Change, contextOf, type RegionSteps } from '../region-steps.ts';
import { lastOfEach } from '../request-scope.ts';
import { notePrewrite } from '../request-span.ts';
import type { KeptKey } from '../reservations/key-reservations.ts';
import { givesWay, hasOnlyConflicts, isPatch, lockToAwait, prewrite } from '../steps/prewrite.ts';
import type { TransactionCounts } from '../transaction-stats.ts';
import type { Committers } from './committer.ts';
import { ReadCheck } from './read-check.ts';
import { TransactionCommit, type TransactionOutcome } from './transaction-commit.ts';

type Request = kvrpcpb.PrewriteRequest;
type Response = kvrpcpb.PrewriteResponse;
type AwaitUnlock = (request: kvrpcpb.AwaitUnlockRequest) => Promise<unknown>;

/** A response, or else the lock behind which the request waits in the store. */
interface Decided {
  readonly response: Response;
  readonly lock?: kvrpcpb.LockInfo | undefined;
}

/** No search for deadlocks sees a prewrite that waits in the store, so the wait is short whatever the client allows. */
const maxPrewriteWaitMs = 100;
/** A transaction waits for so many writes under way at what it has read. The first one nearly always ends it with a conflict. */
const maxPendingWaits = 3;

const noTimestamp = retryableError('the leader gets no timestamp from the scheduler');
const { create } = kvrpcpb.PrewriteResponse;

/** Answers prewrites: has the region's committer commit a whole transaction, or else locks the keys. Waits behind a lock, and ends the transaction's reservation. */
export class Prewrites {
  readonly #steps: RegionSteps;
  readonly #committers: Committers;
  readonly #counts: TransactionCounts;
  readonly #awaitUnlock: AwaitUnlock;
  #isClosed = false;

  constructor(steps: RegionSteps, committers: Committers, counts: TransactionCounts, awaitUnlock: AwaitUnlock) {
    this.#steps = steps;
    this.#committers = committers;
    this.#counts = counts;
    this.#awaitUnlock = awaitUnlock;
  }

  /** From now on, a prewrite that has waited for a lock does not wait again. */
  close(): void {
    this.#isClosed = true;
  }

  async prewrite(request: Request): Promise<Response> {
    const steps = this.#steps;
    const { knowledge, notes, reservations } = steps;
    // The run under an aborted reservation may have no lock yet, whose rollback would stop it.
    const age = reservations.of(request)?.age;
    if (age !== undefined && notes.isAbortOrdered(age))
      return create({ errors: [retryableError('an operator has aborted the transaction')] });
    const entered = steps.enter(request, { keys: request.mutations.map(({ key }) => key) }, 'write');
    if (entered.type === 'refused') return create({ regionError: entered.error });
    notePrewrite(entered.value.meter, request);
    if (request.maxCommitTs > 0n) knowledge.doubtReadsFrom(request.maxCommitTs);
    const { lock, response } = await this.#decide(request);
    if (response.lacksTimestamp !== true) this.#counts.prewritten(response);
    if (response.regionError !== undefined) return response;
    if (lock !== undefined) return this.#prewriteBehind(lock, request);
    if (request.endsClaim === true && response.errors.length === 0) reservations.end(reservations.of(request));
    return response;
  }

  /** The answer of a transaction that yields to a reservation. */
  giveWay({ reservation, key }: KeptKey): { readonly errors: kvrpcpb.KeyError[] } {
    reservation.noteInTheWay();
    this.#counts.add('conflicts');
    return { errors: [takenError(key)] };
  }

  /** Patches are committed in one phase or not at all, since only the client can apply them under locks. */
  async #decide(asked: Request): Promise<Decided> {
    const steps = this.#steps;
    const mutations = lastOfEach(asked.mutations, ({ key }) => key);
    const isWhole = mutations.length > 0 && (asked.tryOnePc || asked.reads !== undefined);
    const hasPatches = asked.mutations.some(isPatch);
    const isOdd = (mutation: kvrpcpb.Mutation): boolean => isPatch(mutation) && !isEntryKey(mutation.key);
    if (hasPatches && (!isWhole || mutations.length < asked.mutations.length || mutations.some(isOdd)))
      return leftToLocks();
    let { minCommitTs } = asked;
    if (minCommitTs === leaderTimestamp) {
      // The round of patches fetches timestamps in any case.
      const fresh = hasPatches ? 0n : await steps.freshTimestamp();
      if (fresh === undefined) return { response: create({ errors: [noTimestamp], lacksTimestamp: true }) };
      minCommitTs = fresh + 1n;
    }
    const isAsAsked = mutations === asked.mutations && minCommitTs === asked.minCommitTs;
    const request = isAsAsked ? asked : { ...asked, mutations, minCommitTs };
    // A prewrite as large as a page of a load, with its keys in the order in which clients send them.
    const isPage = mutations.length >= steps.limits.rowsPerCommit && mutations === asked.mutations && !hasPatches;
    using heads = isPage ? steps.readHeads(contextOf(request)) : undefined;
    if (heads !== undefined) await heads.read(mutations.map(({ key }) => key));
    const outcome = isWhole ? await this.#commit(request, heads) : undefined;
    if (outcome?.response !== undefined) return { response: outcome.response, lock: outcome.lock };
    return hasPatches ? leftToLocks() : await this.#lock(request, heads);
  }

  async #commit(request: Request, heads: PageHeads | undefined): Promise<TransactionOutcome> {
    using check = request.reads && new ReadCheck(this.#steps, request, request.reads);
    const commit = new TransactionCommit(request, check, heads);
    const passing = check?.begin();
    const regionError = types.isPromise(passing) ? await passing : passing;
    if (regionError !== undefined) return commit.refusal(regionError);
    for (let waits = 0; ; waits += 1) {
      const outcome = await this.#committers.commit(commit);
      if (outcome.pending === undefined || waits === maxPendingWaits) return outcome;
      noteWait(request.context);
      await outcome.pending;
    }
  }

  async #lock(request: Request, heads: PageHeads | undefined): Promise<Decided> {
    const steps = this.#steps;
    let computed = 0n;
    let lock: kvrpcpb.LockInfo | undefined;
    const step: Change<Response> = {
      keys: request.mutations.map(({ key }) => key),
      heads,
      hasEntered: true,
      decide: (scope, view) => {
        const mayBeCommitted = steps.mayBePrewritten(view, request);
        const fateOf = (records: KeyRecords) => records.fateOf(request.startVersion, mayBeCommitted);
        const maxReadTs = steps.knowledge.knowsReads(view) ? steps.maxReadTs.value : undefined;
        const outcome = prewrite(
          request,
          scope,
          { fateOf, nowMs: steps.nowMs(), safePoint: scope.safePoint },
          maxReadTs,
        );
        computed = outcome.computed;
        lock = lockToAwait(request, outcome.response.errors, scope);
        return outcome.response;
      },
      computed: () => computed,
      whenReserved: givesWay(request) ? (kept) => create(this.giveWay(kept)) : undefined,
      addsData: request.mutations.some(({ op }) => op === kvrpcpb.Op.Put),
      isFinal: (decided) => hasOnlyConflicts(decided) || lock !== undefined,
      needsSafePoint: true,
    };
    return { response: await steps.change(request, create, step), lock };
  }

  async #prewriteBehind({ key, lockVersion }: kvrpcpb.LockInfo, request: Request): Promise<Response> {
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

/** The answer to a request of which nothing was done, and whose patches the client has to apply under locks. */
function leftToLocks(): Decided {
  return { response: create({ errors: [retryableError('the leader cannot apply these patches')], needsLocks: true }) };
}
