import type { errorpb, kvrpcpb } from '@flotilla/protocol';
import { laterOf } from '@flotilla/txn-format';
import type { HeldKeys } from '../latches.ts';
import type { PageHeads } from '../memory/page-heads.ts';
import type { Fate, KeyRecords } from '../records/key-records.ts';
import type { RegionSteps } from '../region-steps.ts';
import type { RegionView } from '../region-storage.ts';
import type { RequestScope } from '../request-scope.ts';
import type { KeptKey, Writer } from '../reservations/key-reservations.ts';
import { StepRows } from './step-rows.ts';
import { type CommitBasis, commitTimestampIn, type LeaderFacts, leaderFactsOf } from './step-timestamps.ts';

/** What a commit is answered with. A region error stands for "nothing was done", unless it says that the outcome is unknown. */
export interface Answer {
  readonly regionError: errorpb.Error | undefined;
}

/** Writes to one region that take effect together or not at all: a transaction of one request, or a single write. */
export interface Commit<Outcome extends Answer = Answer> {
  readonly context: kvrpcpb.Context;
  /** The timestamp that names the commit; 0 for one that may safely be applied twice. */
  readonly start: bigint;
  /** The written keys, at least one and each once, and their `keyText`. */
  readonly keys: readonly Uint8Array[];
  readonly names: readonly string[];
  /** What the commit adds to a raft command, roughly. */
  readonly bytes: number;
  /** Whether it stores users' values. */
  readonly addsData: boolean;
  /** Whether its round has to fetch timestamps. Otherwise the commit timestamp may be computed. */
  readonly needsTimestamp: boolean;
  readonly hasReads?: boolean;
  readonly heads?: PageHeads | undefined;
  /**
   * Decides, and adds the changes to the round's. `undefined` leaves the commit to a later round, which fetches timestamps. The first
   * commit of such a round is never left.
   */
  decide(round: Round, fetchedTs: bigint | undefined): Outcome | undefined;
  /** Whether an outcome stands although no quorum has confirmed the leader. */
  isFinal(outcome: Outcome): boolean;
  refusal(regionError: errorpb.Error): Outcome;
}

/** The bytes of the values that the patches of one round read and make. They bound both its work and its raft entry. */
export const maxPatchedBytes = 1024 * 1024;

/**
 * The commits that are decided in one turn, in their order, and share a raft command. Each reads the records as the earlier ones have left them.
 *
 * Invariant: a commit is later than every earlier commit of the round whose reads were checked, since it may write what that one has read.
 */
export class Round {
  readonly steps: RegionSteps;
  readonly scope: RequestScope;
  readonly view: RegionView;
  readonly held: HeldKeys;
  readonly facts: LeaderFacts;
  /** The timestamps that were fetched under the latches: one for each commit, and a last one if any has reads. `undefined` if none were asked for. */
  readonly timestamps: readonly bigint[] | undefined;
  /** The number of commits that have had their turn. */
  passed = 0;
  patchedBytes = 0;
  /** The values with which failed conditions are answered. */
  presentBytes = 0;
  /** 0 while nothing is committed. */
  earliestCommit = 0n;
  /** The `keyText` of the keys at which a single write was left to a later round. The writes behind it must not overtake it. */
  leftKeys: Set<string> | undefined;
  #checkedCommit = 0n;
  /** The records of keys as they were before the round. The repetitions at a key share them, and so one walk through its versions. */
  #stored: Map<string, KeyRecords> | undefined;

  constructor(
    steps: RegionSteps,
    scope: RequestScope,
    view: RegionView,
    held: HeldKeys,
    timestamps: readonly bigint[] | undefined,
  ) {
    this.steps = steps;
    this.scope = scope;
    this.view = view;
    this.held = held;
    this.timestamps = timestamps;
    this.facts = leaderFactsOf(steps, view, () => new StepRows(scope, held, steps.limits.rowBytesPerStep, view.meter));
  }

  /** What an earlier copy of a request has done to a key. No such copy is in this round, so the search passes only stored versions. */
  fateOf(records: KeyRecords, start: bigint, mayBeCommitted: boolean): Fate {
    if (!mayBeCommitted || records.newest.commit <= start) return records.fateOf(start, false);
    const { key, name } = records;
    this.#stored ??= new Map();
    return this.#stored.getOrInsertComputed(name, () => this.scope.records(key, name)).fateOf(start);
  }

  /** The timestamp for the next commit; `undefined` if that needs a later round. */
  timestampFor(basis: CommitBasis): bigint | undefined {
    return commitTimestampIn(this.facts, basis, this.#checkedCommit);
  }

  /** The first of a commit's keys that another transaction's reservation keeps. */
  keptAmong(keys: () => readonly KeyRecords[], writer: Writer): KeptKey | undefined {
    const { reservations } = this.steps;
    const { regionId } = this.view;
    return reservations.hasAny(regionId) ? reservations.firstKept(regionId, keys(), writer) : undefined;
  }

  /** Takes in that a commit has added its changes. */
  noteCommit(commit: bigint, hasReads = false): void {
    if (this.earliestCommit === 0n || commit < this.earliestCommit) this.earliestCommit = commit;
    if (!hasReads) return;
    this.#checkedCommit = laterOf(this.#checkedCommit, commit);
    this.steps.maxReadTs.raise(commit);
  }
}
