// A transaction with patches commits in one request, or not at all: the leader turns its patches into puts, adds their rows, and decides the
// result as any other prewrite. Whatever does not fit into that is left to the client, which then locks the keys and applies the patches itself.
import { kvrpcpb } from '@flotilla/protocol';
import { isEntryKey, keyText } from '@flotilla/region';
import { assert } from '@flotilla/runtime';
import { expiryOf, laterOf, maxTimestamp, patchStored, unpackPatches, withFixedExpiry } from '@flotilla/txn-format';
import { commitTimestampOf } from '../commit-timestamp.ts';
import { storedIn } from '../entries/entry-step.ts';
import type { LeaderFacts } from '../entries/step-timestamps.ts';
import { conflictError, lockedError, retryableError } from '../key-error.ts';
import type { KeyRecords } from '../records/key-records.ts';
import { lastOfEach, type RequestScope } from '../request-scope.ts';
import { prewrite, type ReadVerdict } from '../steps/prewrite.ts';

type Request = kvrpcpb.PrewriteRequest;
type Response = kvrpcpb.PrewriteResponse;

/** A transaction's answer; or it is left to a `later` step, or has to meet a reservation `alone`, as the only writer of its step. */
export type PatchOutcome = Response | 'later' | 'alone';

/** What the leader knows when it decides a step. */
export interface PatchFacts extends LeaderFacts {
  /** Whether a reservation keeps one of these keys from the step. */
  readonly isReserved: (keys: readonly KeyRecords[]) => boolean;
  /** A timestamp of the scheduler beyond which all later writes of what the step's transactions have read will commit. */
  readonly checkedUpTo: bigint;
  /** What has become of a request's reads by `checkedUpTo`. */
  readonly checkReads: (request: Request) => ReadVerdict;
}

/** A mutation that is a put, a deletion or a lock, with the records of its key. */
interface Write {
  readonly mutation: kvrpcpb.Mutation;
  readonly records: KeyRecords;
  /** Whether the leader has made it from the key's newest value, so that no earlier commit is a conflict. */
  readonly isDerived: boolean;
}

/** The bytes of the values that a step reads and makes for patches. They bound both its work and its raft entry. */
const maxStepBytes = 1024 * 1024;

const { Op } = kvrpcpb;
const { create } = kvrpcpb.PrewriteResponse;
const noBytes = new Uint8Array(0);

/** The answer to a request of which nothing was done, and whose patches the client has to apply under locks. */
export function leftToLocks(): Response {
  return create({ errors: [retryableError('the leader cannot apply these patches')], needsLocks: true });
}

/**
 * Decides the transactions of one step in their order. A patch sees the earlier patches of the same step.
 *
 * Invariants: a key that the step writes twice is written by patches alone, or is a row of theirs. The first transaction is never left for later.
 */
export class PatchStep {
  readonly #scope: RequestScope;
  readonly #facts: PatchFacts;
  /** By their `keyText`, the keys that the step has written, with the values of those that were derived. */
  readonly #written = new Map<string, { readonly value: Uint8Array } | 'closed'>();
  /** The records of written keys as they were before the step. A search for a commit cannot pass those that are not stored yet. */
  readonly #before = new Map<string, KeyRecords>();
  readonly #starts = new Set<bigint>();
  #bytes = 0;
  /** The latest commit of a transaction whose reads were checked. The step's further transactions may write what that one has read. */
  #checkedCommit = 0n;

  constructor(scope: RequestScope, facts: PatchFacts) {
    this.#scope = scope;
    this.#facts = facts;
  }

  /** `fetchedTs` was fetched while the keys were latched, and readers have waited since. The request names each key once. */
  decide(request: Request, fetchedTs: bigint): PatchOutcome {
    const isFirst = this.#starts.size === 0;
    // A second copy of a request has to find the commit of the first one among the stored records.
    if (this.#starts.has(request.startVersion)) return 'later';
    this.#starts.add(request.startVersion);
    const outcome = this.#decide(request, fetchedTs);
    return outcome === 'later' && isFirst ? leftToLocks() : outcome;
  }

  #decide(request: Request, fetchedTs: bigint): PatchOutcome {
    const { mutations, startVersion: start } = request;
    const own = mutations.map(({ key }) => this.#scope.records(key));
    const committedAt = this.#commitOf(start, own);
    if (committedAt !== undefined) return create({ onePcCommitTs: committedAt });
    const obstacle = this.#obstacleTo(request, own) ?? this.#changeOfReads(request);
    if (obstacle !== undefined) return obstacle;
    const writes: Write[] = [];
    for (const [at, mutation] of mutations.entries()) {
      const records = own[at] as KeyRecords;
      const refusal = mutation.op === Op.Patch ? this.#addPatched(writes, mutation, records, fetchedTs) : undefined;
      if (refusal !== undefined) return refusal;
      if (mutation.op !== Op.Patch) writes.push({ mutation: this.#withExpiry(mutation), records, isDerived: false });
    }
    const hasRows = writes.length > own.length;
    const keys = hasRows ? writes.map(({ records }) => records) : own;
    if (hasRows && new Set(keys.map(({ name }) => name)).size < keys.length) return leftToLocks();
    if (this.#facts.isReserved(keys)) return 'alone';
    const newestCommit = keys.reduce((latest, { newest }) => laterOf(latest, newest.commit), this.#checkedCommit);
    const givenOut = laterOf(laterOf(fetchedTs, start), this.#facts.isAlone ? newestCommit : 0n);
    // The rows were not latched when the timestamp was fetched, and may have been read later.
    const readUpTo = laterOf(givenOut, hasRows ? this.#facts.maxReadTs : 0n);
    const commit = commitTimestampOf({ givenOut, readUpTo, newestCommit });
    if (commit === undefined) return 'later';
    if (hasReads(request)) {
      if (commit > this.#facts.checkedUpTo) return 'later';
      this.#checkedCommit = commit;
    }
    return this.#commit(request, writes, readUpTo);
  }

  /** The commit of an earlier copy of the request. It has committed all keys or none, so the key with the fewest later versions is asked. */
  #commitOf(start: bigint, own: readonly KeyRecords[]): bigint | undefined {
    const quietest = own.reduce((one, other) => (other.newest.commit < one.newest.commit ? other : one));
    const { key, name } = quietest;
    const records = this.#before.get(name) ?? this.#scope.storedRecords(key, name);
    this.#before.set(name, records);
    const fate = records.fateOf(start);
    return fate.type === 'committed' ? fate.commit : undefined;
  }

  /** What comes before the patches. A transaction that has lost runs again, and may then not even try the patch whose bound would fail. */
  #obstacleTo({ mutations, primaryLock, startVersion: start }: Request, own: readonly KeyRecords[]) {
    const locks: kvrpcpb.KeyError[] = [];
    for (const [at, { key, op, pessimistic }] of mutations.entries()) {
      const { lock, name, newest } = own[at] as KeyRecords;
      const earlier = this.#written.get(name);
      if (earlier !== undefined && (earlier === 'closed' || op !== Op.Patch)) return 'later';
      if (lock?.start === start && !(pessimistic && lock.kind === 'pessimistic')) return leftToLocks();
      if (op !== Op.Patch && !pessimistic && newest.commit > start)
        return create({ errors: [conflictError(key, primaryLock, start, newest.commit)] });
      if (op === Op.Patch && !pessimistic && lock !== undefined) locks.push(lockedError(key, lock));
    }
    return locks.length === 0 ? undefined : create({ errors: locks.slice(0, 1) });
  }

  #changeOfReads(request: Request): PatchOutcome | undefined {
    if (!hasReads(request)) return undefined;
    if (this.#written.size > 0 && request.reads?.keys.some((key) => this.#written.has(keyText(key)))) return 'later';
    const verdict = this.#facts.checkReads(request);
    if (verdict.type === 'unchanged') return undefined;
    return verdict.type === 'refused' ? create({ errors: [verdict.error] }) : leftToLocks();
  }

  /** Adds the put that the patches of a key amount to, and its rows. Returns what keeps the transaction from going on, if anything. */
  #addPatched(
    writes: Write[],
    mutation: kvrpcpb.Mutation,
    records: KeyRecords,
    fetchedTs: bigint,
  ): PatchOutcome | undefined {
    const { indexGeneration: schemaVersion = 0n, key } = mutation;
    const { nowMs } = this.#facts;
    const earlier = this.#written.get(records.name);
    const before = (typeof earlier === 'object' ? earlier : storedIn(records))?.value;
    let value = before && (expiryOf(before) ?? Number.POSITIVE_INFINITY) > nowMs ? before : undefined;
    for (const patch of unpackPatches(mutation.value)) {
      this.#bytes += patch.length + (value?.length ?? 0);
      if (this.#bytes > maxStepBytes) return 'later';
      const { refusal, value: next } = patchStored(value, patch);
      if (refusal !== undefined) return create({ errors: [refusalError({ ...refusal, key })] });
      value = next;
    }
    const after = withFixedExpiry(value as Uint8Array, nowMs);
    writes.push({
      mutation: { ...mutation, op: Op.Put, value: after, seenAt: maxTimestamp },
      records,
      isDerived: true,
    });
    // The prewrite tells the client of other indexes than it knows.
    if (schemaVersion === 0n || this.#scope.indexRefusal(records.name, schemaVersion) !== undefined) return undefined;
    const rows = this.#facts.mayCompute(fetchedTs) ? this.#facts.rows().plan(records, before, after) : 'transaction';
    if (typeof rows === 'string') return rows === 'later' ? rows : leftToLocks();
    for (const { records: row, value: rowValue } of rows) {
      if (this.#written.get(row.name) === 'closed') return 'later';
      const fields = { op: rowValue ? Op.Put : Op.Del, key: row.key, value: rowValue ?? noBytes, seenAt: maxTimestamp };
      writes.push({ mutation: kvrpcpb.Mutation.create(fields), records: row, isDerived: true });
    }
    return undefined;
  }

  #withExpiry(mutation: kvrpcpb.Mutation): kvrpcpb.Mutation {
    const value = isEntryKey(mutation.key) ? withFixedExpiry(mutation.value, this.#facts.nowMs) : mutation.value;
    return value === mutation.value ? mutation : { ...mutation, value };
  }

  #commit(request: Request, writes: readonly Write[], readUpTo: bigint): Response {
    const scope = this.#scope;
    for (const { records } of writes) scope.keep(records);
    const mutations = writes.map(({ mutation }) => mutation);
    const plain = {
      ...request,
      mutations,
      reads: undefined,
      tryOnePc: true,
      minCommitTs: 0n,
      maxCommitTs: 0n,
      forUpdateTs: 0n,
    };
    const { response } = prewrite(plain, scope, { maxReadTs: readUpTo, nowMs: this.#facts.nowMs, mayBeApplied: false });
    assert(scope.changes.locked.length === 0, 'a transaction with patches takes no lock');
    if (response.onePcCommitTs === 0n) return response;
    for (const { isDerived, mutation, records } of writes)
      this.#written.set(records.name, isDerived ? mutation : 'closed');
    return response;
  }
}

/** Whether a request has all keys of its transaction, each once, and patches only entries. */
export function isWhole({ mutations, reads, tryOnePc }: Request): boolean {
  const areEntries = mutations.every(({ key, op }) => op !== Op.Patch || isEntryKey(key));
  return (
    (tryOnePc || reads !== undefined) &&
    areEntries &&
    lastOfEach(mutations, ({ key }) => key).length === mutations.length
  );
}

/** Whether a request has reads that have to be unchanged at its commit. */
export function hasReads({ reads }: Request): boolean {
  return reads !== undefined && reads.keys.length + reads.ranges.length > 0;
}

function refusalError(refusedPatch: kvrpcpb.PatchRefusal): kvrpcpb.KeyError {
  return kvrpcpb.KeyError.create({ abort: 'a patch is refused', refusedPatch });
}
