// A transaction whose keys and checked reads lie in one region commits by one request, and takes no lock. The leader turns its patches into
// puts, and adds their rows. Whatever the leader cannot decide gets one answer: use two phases.
import { type errorpb, kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import { expiryOf, laterOf, patchStored, unpackPatches, withFixedExpiry } from '@flotilla/txn-format';
import { takenError } from '../key-error.ts';
import type { PageHeads } from '../memory/page-heads.ts';
import type { KeyRecords } from '../records/key-records.ts';
import { contextOf } from '../region-steps.ts';
import {
  boundsOf,
  examine,
  givesWay,
  hasOnlyConflicts,
  indexRefusalOf,
  isPatch,
  type KeyWrite,
  latestOf,
  lockToAwait,
  writeOf,
} from '../steps/prewrite.ts';
import type { ReadCheck } from './read-check.ts';
import { type Answer, type Commit, maxPatchedBytes, type Round } from './round.ts';

type Request = kvrpcpb.PrewriteRequest;
type Response = kvrpcpb.PrewriteResponse;

/** What a round has made of a transaction. With neither a `response` nor `pending`, it needs two phases. */
export interface TransactionOutcome extends Answer {
  readonly response?: Response;
  /** The lock behind which the request waits in the store, in the place of the response. */
  readonly lock?: kvrpcpb.LockInfo | undefined;
  /** The end of a write under way, without which the reads cannot be judged. */
  readonly pending?: Promise<void>;
}

const { create } = kvrpcpb.PrewriteResponse;
const twoPhases: TransactionOutcome = { regionError: undefined };

/** The commit of a transaction in one phase. */
export class TransactionCommit implements Commit<TransactionOutcome> {
  readonly context: kvrpcpb.Context;
  readonly start: bigint;
  readonly keys: readonly Uint8Array[];
  readonly names: readonly string[];
  readonly bytes: number;
  readonly addsData: boolean;
  readonly needsTimestamp: boolean;
  readonly hasReads: boolean;
  readonly heads: PageHeads | undefined;
  readonly #request: Request;
  readonly #check: ReadCheck | undefined;
  readonly #hasPatches: boolean;

  /** The request names each key once. */
  constructor(request: Request, check: ReadCheck | undefined, heads: PageHeads | undefined) {
    const { mutations } = request;
    this.#request = request;
    this.#check = check;
    this.#hasPatches = mutations.some(isPatch);
    this.context = contextOf(request);
    this.start = request.startVersion;
    this.keys = mutations.map(({ key }) => key);
    this.names = this.keys.map(keyText);
    // Several records have a copy of the key.
    this.bytes = mutations.reduce((sum, { key, value }) => sum + 3 * key.length + value.length, 0);
    this.addsData = this.#hasPatches || mutations.some(({ op }) => op === kvrpcpb.Op.Put);
    this.hasReads = check !== undefined;
    this.needsTimestamp = this.hasReads || this.#hasPatches;
    this.heads = heads;
  }

  refusal(regionError: errorpb.Error): TransactionOutcome {
    return answered({ regionError });
  }

  isFinal({ lock, regionError, response }: TransactionOutcome): boolean {
    const isReserved = regionError?.serverIsBusy?.claim !== undefined;
    return response === undefined || lock !== undefined || isReserved || hasOnlyConflicts(response);
  }

  decide(round: Round, fetchedTs: bigint | undefined): TransactionOutcome | undefined {
    return this.#decide(round, fetchedTs) ?? (round.passed === 0 ? twoPhases : undefined);
  }

  /** A transaction that has lost runs again, and may then not even try the patch that would be refused. So patches come after all conflicts. */
  #decide(round: Round, fetchedTs: bigint | undefined): TransactionOutcome | undefined {
    const request = this.#request;
    const { facts, scope, steps, view } = round;
    const own = this.keys.map((key, at) => scope.currentRecords(key, this.names[at] as string));
    const committedAt = this.#hasPatches ? this.#commitAmong(own, round) : undefined;
    if (committedAt !== undefined) return answered({ onePcCommitTs: committedAt });
    const mayBeCommitted = !this.#hasPatches && steps.mayBePrewritten(view, request);
    const fateOf = (records: KeyRecords) => round.fateOf(records, this.start, mayBeCommitted);
    const { errors, open, unchanged } = examine(request, own, {
      fateOf,
      nowMs: facts.nowMs,
      safePoint: scope.safePoint,
    });
    if (errors.length > 0) return this.#refused(errors, round);
    if (unchanged.some(({ isCommitted }) => !isCommitted)) return twoPhases;
    // A repeated request is answered as the first one was, whatever has become of the reads since.
    if (open.length === 0) return answered({ onePcCommitTs: latestOf(unchanged, 0n) });
    if (fetchedTs === undefined && (this.needsTimestamp || !steps.knowledge.knowsReads(view))) return twoPhases;
    const verdict = this.#check?.verdict(round);
    if (verdict?.type === 'refused') return answered({ errors: [verdict.error] });
    if (verdict?.type === 'pending') return { regionError: undefined, pending: verdict.writer.released() };
    if (verdict?.type === 'undecided') return twoPhases;
    const writes: KeyWrite[] = [];
    for (const { mutation, records } of open) {
      const write = isPatch(mutation) ? patched(mutation, records, round) : writeOf(mutation, records, facts.nowMs);
      if (write === undefined || !('records' in write)) return write;
      const refusal = indexRefusalOf(write, mutation, scope);
      if (refusal !== undefined) return answered(refusal);
      writes.push(write);
      if (!isPatch(mutation) || !mutation.indexGeneration) continue;
      if (!facts.mayCompute(fetchedTs as bigint)) return twoPhases;
      const rows = facts.rows().plan(records, records.stored?.value, write.value);
      if (typeof rows === 'string') return rows === 'later' ? undefined : twoPhases;
      for (const row of rows) writes.push({ ...row, kind: row.value === undefined ? 'delete' : 'put' });
    }
    const hasRows = writes.length > open.length;
    if (hasRows && new Set(writes.map(({ records }) => records.name)).size < writes.length) return twoPhases;
    return this.#commit(round, writes, fetchedTs, hasRows, latestOf(unchanged, 0n));
  }

  #commit(round: Round, writes: readonly KeyWrite[], fetchedTs: bigint | undefined, hasRows: boolean, earlier: bigint) {
    const request = this.#request;
    const { changes } = round.scope;
    const commit = round.timestampFor({ ...boundsOf(request, writes), fetchedTs, hasRows });
    if (commit === undefined || (this.hasReads && commit > (round.timestamps?.at(-1) as bigint)))
      return fetchedTs === undefined ? twoPhases : undefined;
    if (!this.#hasPatches && request.maxCommitTs > 0n && commit > request.maxCommitTs) return twoPhases;
    // A lock for update that only ends takes nothing from a reservation.
    const taken = () => writes.flatMap(({ kind, records }) => (kind === 'lock' && records.lock ? [] : records));
    const kept = round.keptAmong(taken, request);
    if (kept !== undefined) {
      if (this.#hasPatches || !givesWay(request)) return this.refusal(kept.reservation.refusal(kept.key));
      kept.reservation.noteInTheWay();
      return answered({ errors: [takenError(kept.key)] });
    }
    for (const { kind, records, value } of writes) {
      if (records.lock !== undefined) records.deleteLock(changes);
      records.commitAtOnce(changes, { kind, value, start: this.start }, commit);
    }
    round.noteCommit(commit, this.hasReads);
    return answered({ onePcCommitTs: laterOf(commit, earlier) });
  }

  /** The commit of an earlier copy of the request. That has committed all keys or none, so the key with the fewest later versions is asked. */
  #commitAmong(own: readonly KeyRecords[], round: Round): bigint | undefined {
    const quietest = own.reduce((one, other) => (other.newest.commit < one.newest.commit ? other : one));
    const fate = round.fateOf(quietest, this.start, true);
    return fate.type === 'committed' ? fate.commit : undefined;
  }

  /** The client of patches waits for one lock at a time, in line with the key's other writers. */
  #refused(errors: kvrpcpb.KeyError[], { scope }: Round): TransactionOutcome {
    if (!this.#hasPatches) return { ...answered({ errors }), lock: lockToAwait(this.#request, errors, scope) };
    return answered({ errors: errors.every(({ locked }) => locked !== undefined) ? errors.slice(0, 1) : errors });
  }
}

/** The put that the patches of a key amount to, or their refusal; `undefined` if the round has no room for them. */
function patched(
  { key, value: patches }: kvrpcpb.Mutation,
  records: KeyRecords,
  round: Round,
): KeyWrite | TransactionOutcome | undefined {
  const { nowMs } = round.facts;
  const before = records.stored?.value;
  let value = before && (expiryOf(before) ?? Number.POSITIVE_INFINITY) > nowMs ? before : undefined;
  for (const patch of unpackPatches(patches)) {
    round.patchedBytes += patch.length + (value?.length ?? 0);
    if (round.patchedBytes > maxPatchedBytes) return undefined;
    const { refusal, value: next } = patchStored(value, patch);
    if (refusal !== undefined) {
      const refusedPatch = { ...refusal, key };
      return answered({ errors: [kvrpcpb.KeyError.create({ abort: 'a patch is refused', refusedPatch })] });
    }
    value = next;
  }
  return { records, kind: 'put', value: withFixedExpiry(value as Uint8Array, nowMs) };
}

function answered(fields: Partial<Response>): TransactionOutcome {
  return { regionError: fields.regionError, response: create(fields) };
}
