import { errorpb, kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import {
  type Decision,
  expiryOf,
  expiryRule,
  laterOf,
  maxTimestamp,
  numberIn,
  type Rule,
  type StoredEntry,
} from '@flotilla/txn-format';
import { commitTimestampOf } from '../commit-timestamp.ts';
import { collectedError, lockedError, retryableError } from '../key-error.ts';
import type { KeyRecords } from '../records/key-records.ts';
import type { RequestScope } from '../request-scope.ts';
import type { ShortcutHits } from '../transaction-stats.ts';
import type { RowPlan, RowWrite } from './step-rows.ts';
import type { LeaderFacts } from './step-timestamps.ts';

/** A write to one entry of a collection. */
export interface EntryWrite {
  readonly key: Uint8Array;
  /** The key's `keyText`. */
  readonly name: string;
  /** The client's timestamp, which names the write; 0 for a write that may safely be applied twice. */
  readonly start: bigint;
  /** A timestamp that was given out after the write was called. The commit lies after it, and so outside all earlier snapshots. */
  readonly calledAt: bigint;
  readonly isRepeated: boolean;
  readonly rule: Rule;
  /** The repetition of an increment or a patch is told the value, because only these need the permission to read. */
  readonly op?: kvrpcpb.EntryOp;
  /** The schema version whose rows the leader is to write with the entry. */
  readonly schemaVersion?: bigint | undefined;
  /** As `Writer.overrules`. */
  readonly overrules?: boolean | undefined;
}

/** A write whose rule only removes the entry, and which may therefore be applied twice. */
export function removalOf(key: Uint8Array, rule: Rule): EntryWrite {
  return { key, name: keyText(key), start: 0n, calledAt: 0n, isRepeated: false, rule };
}

/** What the leader knows when it decides a step. */
export interface StepFacts extends LeaderFacts {
  /** A write that began up to this timestamp may have been applied before. */
  readonly mayBeAppliedUpTo: bigint;
  readonly hits: ShortcutHits;
  /** Answers a write of whose keys a reservation keeps one, so that the step's other writes go on. */
  readonly setAside:
    | ((write: EntryWrite, keys: readonly KeyRecords[]) => kvrpcpb.WriteEntryResponse | undefined)
    | undefined;
}

/** The values that the failed conditions of one step are answered with. */
const maxPresentBytes = 8 * 1024 * 1024;
/** The values that the patches of one step read and make. Further patches wait for a later step. */
const maxPatchedBytes = 1024 * 1024;

const { EntryOp } = kvrpcpb;
const { create } = kvrpcpb.WriteEntryResponse;
const noRows: readonly RowWrite[] = [];
const leftToTransaction: Decision = { answer: { needsTransaction: true } };
const tooManyValues = errorpb.Error.create({
  message: 'the conditions of many writes have failed on large values',
  serverIsBusy: errorpb.ServerIsBusy.create({ reason: 'large answers' }),
});
/** The refusal of a write for which even a fetched timestamp is too early. */
export const commitAhead: errorpb.Error = errorpb.Error.create({
  message: 'the key has a commit that is later than the timestamp of this write',
  serverIsBusy: errorpb.ServerIsBusy.create({ reason: 'commit ahead' }),
});

/** Decides the writes of one step in their order. A write sees the earlier ones of the same step. */
export class EntryStep {
  readonly #scope: RequestScope;
  readonly #facts: StepFacts;
  readonly #written = new Map<string, { readonly records: KeyRecords; readonly entry: StoredEntry | undefined }>();
  /** The keys at which a repetition was given up, or a write was left to a later step. Invariant: the step changes nothing else of such a key. */
  readonly #closed = new Set<string>();
  /** The records of keys as they were before the step. The repetitions of a key share them, and so one walk through its versions. */
  readonly #before = new Map<string, KeyRecords>();
  #presentBytes = 0;
  #patchedBytes = 0;

  constructor(scope: RequestScope, facts: StepFacts) {
    this.#scope = scope;
    this.#facts = facts;
  }

  /**
   * `fetchedTs` is a timestamp that was fetched while the key was latched. Without one the commit is computed from `calledAt`;
   * the result is `undefined` if the key has a commit that late already, or if the write has to wait for a later step.
   */
  decide(write: EntryWrite, fetchedTs: bigint | undefined): kvrpcpb.WriteEntryResponse | undefined {
    const response = this.#closed.has(write.name) ? undefined : this.#decide(write, fetchedTs);
    if (response === undefined) this.#closed.add(write.name);
    return response;
  }

  #decide(write: EntryWrite, fetchedTs: bigint | undefined): kvrpcpb.WriteEntryResponse | undefined {
    const { changes } = this.#scope;
    const earlier = this.#written.get(write.name);
    const records = earlier?.records ?? this.#scope.records(write.key, write.name);
    const isPatch = write.op === EntryOp.PatchEntry;
    if (isPatch && this.#patchedBytes > maxPatchedBytes) return undefined;
    const known = this.#knownOutcomeOf(write);
    this.#patchedBytes += known?.patched?.length ?? 0;
    if (known !== undefined) return known;
    if (records.lock !== undefined) return create({ error: lockedError(write.key, records.lock) });
    const read = () => (earlier === undefined ? storedIn(records) : earlier.entry);
    // The rows of an index expire by themselves. Any other write to an indexed collection has to keep them.
    const regionError =
      write.rule === expiryRule ? undefined : this.#scope.indexRefusal(write.name, write.schemaVersion ?? 0n);
    const decision: Decision = regionError ? { answer: { regionError } } : write.rule(read, this.#facts.nowMs);
    if (isPatch) this.#patchedBytes += (decision.answer?.patched ?? read()?.value)?.length ?? 0;
    const rows = this.#rowsFor(write, fetchedTs, records, read, decision.write);
    if (rows === 'later') return undefined;
    const { answer, write: effect } = rows === 'transaction' ? leftToTransaction : decision;
    if (effect === undefined || rows === 'transaction') {
      if (write.isRepeated && earlier !== undefined) return undefined;
      if (answer?.present !== undefined && this.#presentBytes > maxPresentBytes)
        return create({ regionError: tooManyValues });
      this.#presentBytes += answer?.present?.value.length ?? 0;
      // The first copy of the request may still arrive, and must not be applied after this answer.
      if (write.isRepeated) this.#closed.add(write.name);
      if (write.isRepeated) records.undo(changes, write.start);
      else if (write.start === 0n && earlier === undefined) this.#dropStaleMark(records);
      return create(answer);
    }
    const aside = this.#facts.setAside?.(write, [records, ...rows.map((row) => row.records)]);
    if (aside !== undefined) return aside;
    const commit = commitOfWrite(this.#facts, write.calledAt, fetchedTs, records, rows);
    // A later step fetches a later timestamp. Where even that is too early for a commit of another step, the caller pauses and the store does not spin.
    if (commit === undefined)
      return fetchedTs === undefined || earlier !== undefined ? undefined : create({ regionError: commitAhead });
    const start = write.start || (fetchedTs as bigint);
    records.commitEntry(changes, start, commit, effect);
    for (const { records: row, value } of rows) {
      row.commitAtOnce(changes, { kind: value === undefined ? 'delete' : 'put', start, value }, commit);
    }
    if (rows !== noRows) this.#facts.hits.leaderRows += 1;
    this.#written.set(write.name, {
      records,
      entry: typeof effect === 'string' ? undefined : { value: effect, commit, start },
    });
    return create({ number: answer?.number ?? 0, patched: answer?.patched, commitTs: commit });
  }

  #rowsFor(
    { schemaVersion }: EntryWrite,
    fetchedTs: bigint | undefined,
    records: KeyRecords,
    read: () => StoredEntry | undefined,
    effect: Decision['write'],
  ): RowPlan {
    if (!schemaVersion || effect === undefined || effect === 'expire') return noRows;
    if (fetchedTs !== undefined && !this.#facts.mayCompute(fetchedTs)) return 'transaction';
    return this.#facts.rows().plan(records, read()?.value, effect === 'delete' ? undefined : effect);
  }

  /** The answer to a write that was decided before. */
  #knownOutcomeOf({ isRepeated, key, name, op, start }: EntryWrite): kvrpcpb.WriteEntryResponse | undefined {
    if (start === 0n) return undefined;
    const { safePoint } = this.#scope;
    if (start <= safePoint) return create({ error: collectedError(start, safePoint) });
    if (!isRepeated && start > this.#facts.mayBeAppliedUpTo) return undefined;
    const records = this.#before.get(name) ?? this.#scope.records(key, name);
    this.#before.set(name, records);
    const fate = records.fateOf(start);
    if (fate.type === 'unknown') return undefined;
    if (fate.type === 'rolledBack') return create({ error: retryableError('the write was given up') });
    const record =
      op === EntryOp.IncrementEntry || op === EntryOp.PatchEntry ? records.writeAt(fate.commit) : undefined;
    const value = record?.kind === 'put' ? records.valueOf(record) : undefined;
    if (op === EntryOp.PatchEntry) return create({ commitTs: fate.commit, patched: value });
    const number = value === undefined ? 0 : numberIn(value);
    return create({ commitTs: fate.commit, number: Number.isNaN(number) ? 0 : number });
  }

  #dropStaleMark(records: KeyRecords): void {
    if (records.markedExpiry === undefined) return;
    const stored = storedIn(records);
    if (stored === undefined || expiryOf(stored.value) === undefined) records.deleteMark(this.#scope.changes);
  }
}

/** The commit timestamp of a write; `undefined` if one of its keys has a commit that late already. */
export function commitOfWrite(
  { isAlone, maxReadTs }: LeaderFacts,
  calledAt: bigint,
  fetchedTs: bigint | undefined,
  records: KeyRecords,
  rows: readonly RowWrite[],
): bigint | undefined {
  let newestCommit = records.newest.commit;
  for (const row of rows) newestCommit = laterOf(newestCommit, row.records.newest.commit);
  if (fetchedTs === undefined) return commitTimestampOf({ givenOut: calledAt, readUpTo: maxReadTs, newestCommit });
  const givenOut = laterOf(laterOf(fetchedTs, calledAt), isAlone ? newestCommit : 0n);
  // Readers of the entry have waited since before the timestamp was fetched. The rows were not latched then, and may have been read later.
  return commitTimestampOf({ givenOut, readUpTo: rows.length > 0 ? maxReadTs : fetchedTs, newestCommit });
}

/** The latest committed state of an entry, whatever lock it has. */
export function storedIn(records: KeyRecords): StoredEntry | undefined {
  const found = records.newestDataUpTo(maxTimestamp);
  if (found?.write.kind !== 'put') return undefined;
  return { value: records.valueOf(found.write), commit: found.at, start: found.write.start };
}
