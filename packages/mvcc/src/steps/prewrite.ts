import { kvrpcpb } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import { isShortlyBefore, laterOf, mismatchField, withFixedExpiry } from '@flotilla/txn-format';
import { type CommitBounds, commitTimestampOf } from '../commit-timestamp.ts';
import { collectedError, conflictError, lockedError, maxKeyErrors, retryableError } from '../key-error.ts';
import type { Fate, KeyRecords } from '../records/key-records.ts';
import type { RequestScope } from '../request-scope.ts';
import { meetsPrecondition } from './precondition.ts';

type Request = kvrpcpb.PrewriteRequest;
type Response = kvrpcpb.PrewriteResponse;

/** The outcome of a prewrite. */
export interface PrewriteOutcome {
  readonly response: Response;
  /** The computed timestamp from which on readers have to find the keys locked or changed; 0n when none was computed. */
  readonly computed: bigint;
}

/** What the leader knows when it examines the keys of a transaction. */
export interface KeyFacts {
  readonly nowMs: number;
  readonly safePoint: bigint;
  /** What another copy of the request has done to a key. */
  readonly fateOf: (records: KeyRecords) => Fate;
}

/** What a transaction does to a key. The key has no lock, or the transaction's own lock for update. */
export interface KeyWrite {
  readonly records: KeyRecords;
  readonly kind: 'put' | 'delete' | 'lock';
  readonly value: Uint8Array | undefined;
}

/** The state of a key that needs no change. */
interface Unchanged {
  /** When the transaction is committed on the key, or the earliest that it may be. */
  readonly commit: bigint;
  readonly isCommitted: boolean;
  readonly isAsync: boolean;
}

/** What stands in the way of a transaction's keys, which of them it has yet to write, and which an earlier copy has dealt with. */
interface Findings {
  readonly errors: kvrpcpb.KeyError[];
  readonly open: { readonly mutation: kvrpcpb.Mutation; readonly records: KeyRecords }[];
  readonly unchanged: Unchanged[];
}

const { Op } = kvrpcpb;
const { create } = kvrpcpb.PrewriteResponse;

/**
 * Locks all keys of a request, with their mutations, or none. The request names each key once. `maxReadTs` is the largest timestamp at which
 * the region was read. Without it, while a new leader does not know it yet, no commit timestamp is computed.
 */
export function prewrite(
  request: Request,
  scope: RequestScope,
  facts: KeyFacts,
  maxReadTs: bigint | undefined,
): PrewriteOutcome {
  const own = request.mutations.map(({ key }) => scope.records(key));
  const { errors, open, unchanged } = examine(request, own, facts);
  if (errors.length > 0) return ordinary({ errors });
  const writes: KeyWrite[] = [];
  for (const { mutation, records } of open) {
    const write = writeOf(mutation, records, facts.nowMs);
    const refusal = indexRefusalOf(write, mutation, scope);
    if (refusal !== undefined) return ordinary(refusal);
    writes.push(write);
  }
  const computed = maxReadTs === undefined || writes.length === 0 ? 0n : commitAfter(request, maxReadTs, writes);
  // What is done already needs no timestamp: a repeated request is answered as the first one was. A client that has reads checks them first.
  const isPossible = (computed > 0n || writes.length === 0) && request.reads === undefined;
  const isAsync = request.useAsyncCommit && isPossible && unchanged.every((one) => one.isAsync || one.isCommitted);
  for (const write of writes) lockKey(write, request, scope, isAsync ? computed : undefined);
  return isAsync ? { response: create({ minCommitTs: latestOf(unchanged, computed) }), computed } : ordinary({});
}

/** Looks at the key of each mutation, whose records are `own`. */
export function examine(request: Request, own: readonly KeyRecords[], facts: KeyFacts): Findings {
  const findings: Findings = { errors: [], open: [], unchanged: [] };
  for (let at = 0; at < own.length && findings.errors.length < maxKeyErrors; at += 1) {
    const [mutation, records] = [request.mutations[at] as kvrpcpb.Mutation, own[at] as KeyRecords];
    const finding = examineKey(mutation, records, request, facts);
    if (finding === undefined) findings.open.push({ mutation, records });
    else if ('isCommitted' in finding) findings.unchanged.push(finding);
    else findings.errors.push(finding);
  }
  return findings;
}

/** `undefined` for a key that the transaction may write. */
function examineKey(
  mutation: kvrpcpb.Mutation,
  records: KeyRecords,
  request: Request,
  { fateOf, nowMs, safePoint }: KeyFacts,
): kvrpcpb.KeyError | Unchanged | undefined {
  const { primaryLock, startVersion: start } = request;
  const { key } = mutation;
  if (start <= safePoint && safePoint > 0n) return collectedError(start, safePoint);
  const { lock } = records;
  // Either way the transaction's commit will be later than the key's newest.
  const seenUpTo = request.hasNoSnapshot === true ? laterOf(start, request.minCommitTs - 1n) : start;
  if (mutation.pessimistic) {
    if (lock?.start !== start) return retryableError('the pessimistic lock is lost');
    if (lock.kind === 'pessimistic') return undefined;
  }
  if (lock !== undefined && lock.start !== start) {
    // Such a lock ends in a conflict unless it is rolled back, and a wait for it would keep others from the keys that the transaction has locked.
    const isTaken = request.givesWay === true && !isPatch(mutation) && (lock.start > start || lock.min > seenUpTo);
    return isTaken ? { ...lockedError(key, lock), takenKey: key } : lockedError(key, lock);
  }
  if (lock !== undefined) return { commit: lock.min, isCommitted: false, isAsync: lock.secondaries !== undefined };
  const fate = fateOf(records);
  if (fate.type === 'rolledBack') return conflictError(key, primaryLock, start, start);
  if (fate.type === 'committed') return { commit: fate.commit, isCommitted: true, isAsync: false };
  // A patch is applied to the newest value, whatever that is.
  if (isPatch(mutation)) return undefined;
  const { commit } = records.newest;
  if (commit > laterOf(seenUpTo, mutation.seenAt ?? 0n)) return conflictError(key, primaryLock, start, commit);
  if (mutation.presumed !== undefined && !meetsPrecondition(records, mutation.presumed, nowMs))
    return { ...conflictError(key, primaryLock, start, commit), isNotAsPresumed: true };
  return undefined;
}

/** Whether a mutation is a patch. */
export function isPatch({ op }: kvrpcpb.Mutation): boolean {
  return op === Op.Patch;
}

/** What a mutation other than a patch writes. An entry's time to live becomes its expiry. */
export function writeOf({ op, value }: kvrpcpb.Mutation, records: KeyRecords, nowMs: number): KeyWrite {
  if (op === Op.Put) return { records, kind: 'put', value: records.isEntry ? withFixedExpiry(value, nowMs) : value };
  return { records, kind: op === Op.Del ? 'delete' : 'lock', value: undefined };
}

/** The answer to a write that would spoil the indexes of its collection. */
export function indexRefusalOf(
  { kind, records, value }: KeyWrite,
  { indexGeneration = 0n }: kvrpcpb.Mutation,
  scope: RequestScope,
): Partial<Response> | undefined {
  if (!records.isEntry || kind === 'lock') return undefined;
  const refusal = value && scope.catalogRefusal(records, value);
  if (refusal !== undefined) return { regionError: refusal };
  const regionError = scope.prewriteRefusal(records, value, indexGeneration);
  if (regionError?.invalidRequest?.field !== mismatchField) return regionError && { regionError };
  // A client takes a region's refusal of a prewrite for a conflict.
  const { invalidRequest, message: abort } = regionError;
  return { errors: [kvrpcpb.KeyError.create({ abort, indexedCollection: invalidRequest?.reason })] };
}

/** The lock for which a refused prewrite waits in the store, if only commits that began shortly before are in its way. */
export function lockToAwait(
  { startVersion, waitMs }: Request,
  errors: readonly kvrpcpb.KeyError[],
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

/** Whether a transaction yields to a reservation at once. One that has locked keys for update has more to lose, and first waits briefly. */
export function givesWay(request: Request): boolean {
  return request.givesWay === true && !request.mutations.some(({ pessimistic }) => pessimistic);
}

/**
 * A conflict is a commit or rollback that has been applied, and is never taken back. After a failed precondition the client reads, and
 * giving way is never wrong.
 */
export function hasOnlyConflicts({ errors }: Response): boolean {
  return (
    errors.length > 0 && errors.every(({ conflict, takenKey }) => conflict !== undefined || takenKey !== undefined)
  );
}

/** What the request and its keys say of the commit timestamp. */
export function boundsOf(request: Request, writes: readonly KeyWrite[]): CommitBounds {
  const { forUpdateTs, minCommitTs, startVersion } = request;
  let readUpTo = 0n;
  let newestCommit = 0n;
  for (const { records } of writes) {
    // A reader that has passed a pessimistic lock has left its timestamp there, plus one.
    if (records.lock !== undefined) readUpTo = laterOf(readUpTo, records.lock.min - 1n);
    newestCommit = laterOf(newestCommit, records.newest.commit);
  }
  return { givenOut: laterOf(laterOf(startVersion, forUpdateTs), minCommitTs - 1n), readUpTo, newestCommit };
}

/** The latest commit among `commit` and those of the keys that need no change. */
export function latestOf(unchanged: readonly Unchanged[], commit: bigint): bigint {
  return unchanged.reduce((most, one) => laterOf(most, one.commit), commit);
}

function ordinary(fields: Partial<Response>): PrewriteOutcome {
  return { response: create(fields), computed: 0n };
}

/** The earliest commit timestamp that no reader has missed or was told of; 0 when there is none, or the client does not allow one that late. */
function commitAfter(request: Request, maxReadTs: bigint, writes: readonly KeyWrite[]): bigint {
  const bounds = boundsOf(request, writes);
  const commit = commitTimestampOf({ ...bounds, readUpTo: laterOf(bounds.readUpTo, maxReadTs) }) ?? 0n;
  return request.maxCommitTs === 0n || commit <= request.maxCommitTs ? commit : 0n;
}

/** Locks one key; with `computed`, for a transaction that is committed once all its keys are locked. */
function lockKey(
  { kind, records, value }: KeyWrite,
  request: Request,
  scope: RequestScope,
  computed: bigint | undefined,
): void {
  const { forUpdateTs, lockTtl, minCommitTs, primaryLock, secondaries, startVersion } = request;
  const isPrimary = compareKeys(records.key, primaryLock) === 0;
  const { lock: held } = records;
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
