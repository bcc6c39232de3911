import { errorpb, kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import { type Decision, expiryOf, expiryRule, numberIn, type Rule, ruleOf } from '@flotilla/txn-format';
import { collectedError, lockedError, retryableError, takenError } from '../key-error.ts';
import type { KeyRecords } from '../records/key-records.ts';
import { contextOf } from '../region-steps.ts';
import { maxGroupBytes } from './group-commit.ts';
import { type Commit, maxPatchedBytes, type Round } from './round.ts';
import { newestCommitOf, type RowPlan, type RowWrite } from './step-rows.ts';
import { commitAhead, noTimestamps } from './step-timestamps.ts';

type Response = kvrpcpb.WriteEntryResponse;

/** The values that the failed conditions of one round are answered with. */
const maxPresentBytes = 8 * 1024 * 1024;

const { EntryOp } = kvrpcpb;
const { create } = kvrpcpb.WriteEntryResponse;
const noRows: readonly RowWrite[] = [];
const leftToTransaction: Decision = { answer: { needsTransaction: true } };
const tooManyValues = errorpb.Error.create({
  message: 'the conditions of many writes have failed on large values',
  serverIsBusy: errorpb.ServerIsBusy.create({ reason: 'large answers' }),
});

/** A write to one entry of a collection, which a rule decides by the entry's newest value. */
export class EntryCommit implements Commit<Response> {
  readonly context: kvrpcpb.Context;
  readonly start: bigint;
  readonly keys: readonly [Uint8Array];
  readonly names: readonly [string];
  readonly bytes: number;
  readonly addsData: boolean;
  readonly needsTimestamp: boolean;
  readonly #request: kvrpcpb.WriteEntryRequest;
  readonly #calledAt: bigint;
  readonly #rule: Rule;

  /** `calledAt` was given out after the write was called. The commit lies after it, and so outside all earlier snapshots. */
  constructor(request: kvrpcpb.WriteEntryRequest, start: bigint, calledAt: bigint, rule: Rule = ruleOf(request)) {
    const { isRepeated, key, op, value } = request;
    this.#request = request;
    this.#calledAt = calledAt;
    this.#rule = rule;
    this.context = contextOf(request);
    this.start = start;
    this.keys = [key];
    this.names = [keyText(key)];
    // A touch writes a value of unknown size again.
    this.bytes = op === EntryOp.TouchEntry ? maxGroupBytes : key.length + value.length;
    this.addsData = op !== EntryOp.DeleteEntry;
    this.needsTimestamp = isRepeated || start === 0n;
  }

  /** Removes an entry if it has expired. */
  static expiry(context: kvrpcpb.Context, key: Uint8Array): EntryCommit {
    return new EntryCommit(
      kvrpcpb.WriteEntryRequest.create({ context, key, op: EntryOp.DeleteEntry }),
      0n,
      0n,
      expiryRule,
    );
  }

  refusal(regionError: errorpb.Error): Response {
    return create({ regionError });
  }

  isFinal({ regionError }: Response): boolean {
    return regionError === noTimestamps;
  }

  decide(round: Round, fetchedTs: bigint | undefined): Response | undefined {
    if (round.timestamps?.length === 0) return this.refusal(noTimestamps);
    const [name] = this.names;
    const isLeft = round.leftKeys?.has(name) || (fetchedTs === undefined && !round.facts.mayCompute(this.#calledAt));
    const response = isLeft ? undefined : this.#decide(round, fetchedTs);
    if (response === undefined) round.leftKeys = (round.leftKeys ?? new Set()).add(name);
    return response;
  }

  #decide(round: Round, fetchedTs: bigint | undefined): Response | undefined {
    const { indexGeneration = 0n, key, op } = this.#request;
    const { facts, scope } = round;
    const isPatch = op === EntryOp.PatchEntry;
    if (isPatch && round.patchedBytes > maxPatchedBytes) return undefined;
    const records = scope.currentRecords(key, this.names[0]);
    const known = this.#knownOutcome(round, records);
    round.patchedBytes += known?.patched?.length ?? 0;
    if (known !== undefined) return known;
    if (records.lock !== undefined) return create({ error: lockedError(key, records.lock) });
    // The rows of an index expire by themselves. Any other write to an indexed collection has to keep them.
    const regionError = this.#rule === expiryRule ? undefined : scope.indexRefusal(records.name, indexGeneration);
    const decision: Decision = regionError
      ? { answer: { regionError } }
      : this.#rule(() => records.stored, facts.nowMs);
    if (isPatch) round.patchedBytes += (decision.answer?.patched ?? records.stored?.value)?.length ?? 0;
    const rows = this.#rowsFor(round, fetchedTs, records, decision.write);
    if (rows === 'later') return undefined;
    if (rows === 'transaction') return this.#leaveUnchanged(round, records, leftToTransaction);
    const { answer, write: effect } = decision;
    if (effect === undefined) return this.#leaveUnchanged(round, records, decision);
    const aside = this.#setAside(round, records, rows);
    if (aside !== undefined) return aside;
    const newestCommit = newestCommitOf(rows, records.newest.commit);
    const commit = round.timestampFor({ givenOut: this.#calledAt, fetchedTs, newestCommit, hasRows: rows.length > 0 });
    // A later round fetches a later timestamp. Where even that is too early for a stored commit, the caller pauses and the store does not spin.
    if (commit === undefined)
      return fetchedTs === undefined || round.earliestCommit > 0n ? undefined : this.refusal(commitAhead);
    const start = this.start || (fetchedTs as bigint);
    records.commitEntry(scope.changes, start, commit, effect);
    for (const { records: row, value } of rows)
      row.commitAtOnce(scope.changes, { kind: value === undefined ? 'delete' : 'put', start, value }, commit);
    if (rows !== noRows) round.steps.hits.leaderRows += 1;
    round.noteCommit(commit);
    return create({ number: answer?.number ?? 0, patched: answer?.patched, commitTs: commit });
  }

  #leaveUnchanged(round: Round, records: KeyRecords, { answer }: Decision): Response {
    const { changes } = round.scope;
    if (answer?.present !== undefined && round.presentBytes > maxPresentBytes) return this.refusal(tooManyValues);
    round.presentBytes += answer?.present?.value.length ?? 0;
    // The first copy of the request may still arrive, and must not be applied after this answer.
    if (this.#request.isRepeated) records.undo(changes, this.start);
    else if (this.start === 0n && hasStaleMark(records)) records.deleteMark(changes);
    return create(answer);
  }

  #rowsFor(round: Round, fetchedTs: bigint | undefined, records: KeyRecords, effect: Decision['write']): RowPlan {
    if (!this.#request.indexGeneration || effect === undefined || effect === 'expire') return noRows;
    if (fetchedTs !== undefined && !round.facts.mayCompute(fetchedTs)) return 'transaction';
    return round.facts.rows().plan(records, records.stored?.value, effect === 'delete' ? undefined : effect);
  }

  /** Answers a write of whose keys a reservation keeps one. An expiry does not wait for the reservation, since reads would wait with it. */
  #setAside(round: Round, records: KeyRecords, rows: readonly RowWrite[]): Response | undefined {
    const kept = round.keptAmong(() => [records, ...rows.map((row) => row.records)], this.#request);
    if (kept === undefined) return undefined;
    if (this.#rule !== expiryRule) return this.refusal(kept.reservation.refusal(records.key));
    round.steps.reservations.putOffExpiry(kept);
    return create({ error: takenError(records.key) });
  }

  /** The answer to a write that was decided before. Only an increment and a patch are told the value, because only these need the permission to read. */
  #knownOutcome(round: Round, records: KeyRecords): Response | undefined {
    const { start } = this;
    const { isRepeated, op } = this.#request;
    const { scope, steps, view } = round;
    if (start === 0n) return undefined;
    if (start <= scope.safePoint) return create({ error: collectedError(start, scope.safePoint) });
    if (!steps.knowledge.mayBeApplied(view, start, isRepeated)) return undefined;
    const fate = round.fateOf(records, start, true);
    if (fate.type === 'unknown') return undefined;
    if (fate.type === 'rolledBack') return create({ error: retryableError('the write was given up') });
    const record =
      op === EntryOp.IncrementEntry || op === EntryOp.PatchEntry ? records.writeAt(fate.commit) : undefined;
    const value = record?.kind === 'put' ? records.valueOf(record) : undefined;
    if (op === EntryOp.PatchEntry) return create({ commitTs: fate.commit, patched: value });
    const number = value === undefined ? 0 : numberIn(value);
    return create({ commitTs: fate.commit, number: Number.isNaN(number) ? 0 : number });
  }
}

function hasStaleMark(records: KeyRecords): boolean {
  if (records.markedExpiry === undefined) return false;
  const { stored } = records;
  return stored === undefined || expiryOf(stored.value) === undefined;
}
