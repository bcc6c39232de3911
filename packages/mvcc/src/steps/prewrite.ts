import { kvrpcpb } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import { isShortlyBefore, laterOf, mismatchField } from '@flotilla/txn-format';
import { commitTimestampOf } from '../commit-timestamp.ts';
import { collectedError, conflictError, lockedError, maxKeyErrors, retryableError } from '../key-error.ts';
import type { KeyRecords } from '../records/key-records.ts';
import type { Lock, LockKind } from '../records/lock-record.ts';
import { lastOfEach, type RequestScope } from '../request-scope.ts';
import { meetsPrecondition } from './precondition.ts';

/** The outcome of a prewrite. */
export interface PrewriteOutcome {
  readonly response: kvrpcpb.PrewriteResponse;
  /** The computed timestamp from which on readers have to find the keys locked or changed; 0n when none was computed. */
  readonly computed: bigint;
}

/** What the leader knows when it decides a prewrite. */
export interface PrewriteFacts {
  /**
   * The largest timestamp at which the region was read: a commit timestamp that is computed here lies after it. Without it, while a new
   * leader does not know it yet, nothing is computed and the prewrite is an ordinary one.
   */
  readonly maxReadTs: bigint | undefined;
  readonly nowMs: number;
  /** False if no other copy of the request can have been applied. */
  readonly mayBeApplied: boolean;
  /** Checks the request's `reads`. */
  readonly checkReads?: (() => ReadVerdict) | undefined;
}

/** What a leader finds of a transaction's reads. They are `unchanged` up to a timestamp, at which the transaction has to commit. */
export type ReadVerdict =
  | { readonly type: 'unchanged'; readonly commit: bigint }
  | { readonly type: 'refused'; readonly error: kvrpcpb.KeyError }
  | { readonly type: 'undecided' };

/** How a key's mutation is to be carried out, once no key has an error. */
interface Step {
  readonly type: 'step';
  readonly records: KeyRecords;
  readonly mutation: kvrpcpb.Mutation;
  /** The transaction's pessimistic lock, which the new one takes the place of. */
  readonly held: Lock | undefined;
}

/** The state of a key that needs no change. */
interface Unchanged {
  /** When the transaction is committed on the key, or the earliest that it may be. */
  readonly commit: bigint;
  readonly isCommitted: boolean;
  readonly isAsync: boolean;
}

type Finding =
  | { readonly type: 'error'; readonly error: kvrpcpb.KeyError }
  | { readonly type: 'unchanged'; readonly unchanged: Unchanged }
  | Step;

const { Op } = kvrpcpb;

/** Locks all keys of a request, with their mutations, or none. */
export function prewrite(request: kvrpcpb.PrewriteRequest, scope: RequestScope, facts: PrewriteFacts): PrewriteOutcome {
  const { maxReadTs } = facts;
  const errors: kvrpcpb.KeyError[] = [];
  const steps: Step[] = [];
  const unchanged: Unchanged[] = [];
  for (const mutation of lastOfEach(request.mutations, ({ key }) => key)) {
    const finding = examine(mutation, request, scope, facts);
    if (finding.type === 'error') errors.push(finding.error);
    else if (finding.type === 'unchanged') unchanged.push(finding.unchanged);
    else steps.push(finding);
    if (errors.length === maxKeyErrors) break;
  }
  if (errors.length > 0) return ordinary(kvrpcpb.PrewriteResponse.create({ errors }));
  for (const { mutation, records } of steps) {
    if (!records.isEntry || mutation.op === Op.Lock) continue;
    const refusal = mutation.op === Op.Put ? scope.catalogRefusal(records, mutation.value) : undefined;
    if (refusal !== undefined) return ordinary(kvrpcpb.PrewriteResponse.create({ regionError: refusal }));
    const value = mutation.op === Op.Put ? mutation.value : undefined;
    const regionError = scope.prewriteRefusal(records, value, mutation.indexGeneration ?? 0n);
    if (regionError === undefined) continue;
    const { invalidRequest, message: abort } = regionError;
    if (invalidRequest?.field !== mismatchField) return ordinary(kvrpcpb.PrewriteResponse.create({ regionError }));
    // Clients of earlier versions show the text of a key's error, but take a region's refusal of a prewrite for a conflict.
    const error = kvrpcpb.KeyError.create({ abort, indexedCollection: invalidRequest.reason });
    return ordinary(kvrpcpb.PrewriteResponse.create({ errors: [error] }));
  }
  if (request.reads !== undefined) return commitIfUnchanged(request, scope, { steps, unchanged }, facts);
  const computed = maxReadTs === undefined ? 0n : commitAfter(request, maxReadTs, steps);
  const found = { steps, unchanged, computed: steps.length > 0 ? computed : 0n };
  // What is done already needs no timestamp: a repeated request is answered as the first one was.
  const isPossible = computed > 0n || steps.length === 0;
  if (request.tryOnePc && isPossible && unchanged.every(({ isCommitted }) => isCommitted)) {
    return commitAtOnce(request, scope, found);
  }
  const isAsync = request.useAsyncCommit && isPossible && unchanged.every((one) => one.isAsync || one.isCommitted);
  for (const step of steps) lockKey(step, request, scope, isAsync ? computed : undefined);
  if (!isAsync) return ordinary(kvrpcpb.PrewriteResponse.create());
  return { response: kvrpcpb.PrewriteResponse.create({ minCommitTs: latest(found) }), computed: found.computed };
}

/** The lock for which a refused prewrite waits in the store, if only commits that began shortly before are in its way. */
export function lockToAwait(
  { startVersion, waitMs }: kvrpcpb.PrewriteRequest,
  { errors }: kvrpcpb.PrewriteResponse,
  scope: RequestScope,
): kvrpcpb.LockInfo | undefined {
  if (errors.length === 0 || waitMs === 0) return undefined;
  const mayWait = errors.every(
    ({ locked, takenKey }) =>
      locked !== undefined &&
      takenKey === undefined &&
      isShortlyBefore(locked.lockVersion, startVersion) &&
      scope.records(locked.key).lock?.kind !== 'pessimistic',
  );
  return mayWait ? errors[0]?.locked : undefined;
}

function ordinary(response: kvrpcpb.PrewriteResponse): PrewriteOutcome {
  return { response, computed: 0n };
}

/** The earliest commit timestamp that no reader has missed or was told of; 0 when there is none, or the client does not allow one that late. */
function commitAfter(request: kvrpcpb.PrewriteRequest, maxReadTs: bigint, steps: readonly Step[]): bigint {
  const { forUpdateTs, maxCommitTs, minCommitTs, startVersion } = request;
  const givenOut = laterOf(laterOf(startVersion, forUpdateTs), minCommitTs - 1n);
  let readUpTo = maxReadTs;
  let newestCommit = 0n;
  for (const { held, records } of steps) {
    // A reader that has passed a pessimistic lock has left its timestamp there, plus one.
    if (held !== undefined) readUpTo = laterOf(readUpTo, held.min - 1n);
    newestCommit = laterOf(newestCommit, records.newest.commit);
  }
  const commit = commitTimestampOf({ givenOut, readUpTo, newestCommit }) ?? 0n;
  return maxCommitTs === 0n || commit <= maxCommitTs ? commit : 0n;
}

/** The result of a request, with the commit timestamp that was computed for the keys that it changes. */
interface Found {
  readonly steps: readonly Step[];
  readonly unchanged: readonly Unchanged[];
  readonly computed: bigint;
}

function latest({ computed, unchanged }: Found): bigint {
  return unchanged.reduce((most, { commit }) => laterOf(most, commit), computed);
}

/** Commits the whole transaction with this one request. */
function commitAtOnce(request: kvrpcpb.PrewriteRequest, scope: RequestScope, found: Found): PrewriteOutcome {
  const { computed, steps } = found;
  for (const { held, mutation, records } of steps) {
    if (held !== undefined) records.deleteLock(scope.changes);
    const { kind, value } = contentOf(mutation);
    records.commitAtOnce(scope.changes, { kind, value, start: request.startVersion }, computed);
  }
  return { response: kvrpcpb.PrewriteResponse.create({ onePcCommitTs: latest(found) }), computed };
}

/** Commits a transaction whose reads are unchanged. Where the leader cannot tell, it locks the keys, and the client checks the reads. */
function commitIfUnchanged(
  request: kvrpcpb.PrewriteRequest,
  scope: RequestScope,
  { steps, unchanged }: Omit<Found, 'computed'>,
  { checkReads }: PrewriteFacts,
): PrewriteOutcome {
  if (unchanged.every(({ isCommitted }) => isCommitted)) {
    // A repeated request is answered as the first one was, whatever has become of the reads since.
    if (steps.length === 0) return commitAtOnce(request, scope, { steps, unchanged, computed: 0n });
    const verdict = checkReads?.();
    if (verdict?.type === 'refused') return ordinary(kvrpcpb.PrewriteResponse.create({ errors: [verdict.error] }));
    if (verdict?.type === 'unchanged' && commitAfter(request, verdict.commit - 1n, steps) === verdict.commit)
      return commitAtOnce(request, scope, { steps, unchanged, computed: verdict.commit });
  }
  for (const step of steps) lockKey(step, request, scope, undefined);
  return ordinary(kvrpcpb.PrewriteResponse.create());
}

function examine(
  mutation: kvrpcpb.Mutation,
  request: kvrpcpb.PrewriteRequest,
  scope: RequestScope,
  facts: PrewriteFacts,
): Finding {
  const { primaryLock, startVersion: start } = request;
  const { key } = mutation;
  if (start <= scope.safePoint && scope.safePoint > 0n) return failure(collectedError(start, scope.safePoint));
  const records = scope.records(key);
  const { lock } = records;
  // Either way the transaction's commit will be later than the key's newest.
  const seenUpTo = request.hasNoSnapshot === true ? laterOf(start, request.minCommitTs - 1n) : start;
  if (mutation.pessimistic) {
    if (lock?.start !== start) return failure(retryableError('the pessimistic lock is lost'));
    if (lock.kind === 'pessimistic') return { type: 'step', records, mutation, held: lock };
  }
  if (lock !== undefined && lock.start !== start) {
    // Such a lock ends in a conflict unless it is rolled back, and a wait for it would keep others from the keys that the transaction has locked.
    const isTaken = request.givesWay === true && (lock.start > start || lock.min > seenUpTo);
    return failure(isTaken ? { ...lockedError(key, lock), takenKey: key } : lockedError(key, lock));
  }
  if (lock !== undefined) {
    const isAsync = lock.secondaries !== undefined;
    return { type: 'unchanged', unchanged: { commit: lock.min, isCommitted: false, isAsync } };
  }
  const fate = records.fateOf(start, facts.mayBeApplied);
  if (fate.type === 'rolledBack') return failure(conflictError(key, primaryLock, start, start));
  if (fate.type === 'committed') {
    return { type: 'unchanged', unchanged: { commit: fate.commit, isCommitted: true, isAsync: false } };
  }
  const { commit } = records.newest;
  if (commit > laterOf(seenUpTo, mutation.seenAt ?? 0n)) return failure(conflictError(key, primaryLock, start, commit));
  if (mutation.presumed !== undefined && !meetsPrecondition(records, mutation.presumed, facts.nowMs)) {
    return failure({ ...conflictError(key, primaryLock, start, commit), isNotAsPresumed: true });
  }
  return { type: 'step', records, mutation, held: undefined };
}

function failure(error: kvrpcpb.KeyError): Finding {
  return { type: 'error', error };
}

/** Locks one key; with `computed`, for a transaction that is committed once all its keys are locked. */
function lockKey(
  { held, mutation, records }: Step,
  request: kvrpcpb.PrewriteRequest,
  scope: RequestScope,
  computed: bigint | undefined,
): void {
  const { forUpdateTs, lockTtl, minCommitTs, primaryLock, secondaries, startVersion } = request;
  const isPrimary = compareKeys(mutation.key, primaryLock) === 0;
  const { kind, value } = contentOf(mutation);
  records.putLock(scope.changes, {
    kind,
    value,
    start: startVersion,
    primary: primaryLock,
    ttl: Math.max(lockTtl, held?.ttl ?? 0),
    forUpdate: forUpdateTs,
    min: laterOf(computed ?? minCommitTs, held?.min ?? 0n),
    secondaries: computed === undefined ? undefined : isPrimary ? secondaries : [],
  });
}

function contentOf({ op, value }: kvrpcpb.Mutation): {
  readonly kind: LockKind;
  readonly value: Uint8Array | undefined;
} {
  if (op === Op.Put) return { kind: 'put', value };
  return { kind: op === Op.Del ? 'delete' : 'lock', value: undefined };
}
