// One step of a `clear`. It leaves the records that single deletions would leave, for entries whose heads and rows were read beforehand.
import { type errorpb, kvrpcpb } from '@flotilla/protocol';
import { assert } from '@flotilla/runtime';
import { type IndexRows, maxTimestamp, type Row } from '@flotilla/txn-format';
import { newestCommitOf, type RowPlan, StepRows } from '../committer/step-rows.ts';
import {
  commitAhead,
  commitTimestampIn,
  type LeaderFacts,
  leaderFactsOf,
  noTimestamps,
  whenStamped,
} from '../committer/step-timestamps.ts';
import { lockedError } from '../key-error.ts';
import type { HeldKeys } from '../latches.ts';
import type { PageHeads } from '../memory/page-heads.ts';
import type { KeyRecords } from '../records/key-records.ts';
import type { Version } from '../records/write-record.ts';
import { contextOf, type RegionSteps } from '../region-steps.ts';
import type { RegionView } from '../region-storage.ts';
import type { RequestScope } from '../request-scope.ts';

/** An entry that may have to go. */
export interface PageEntry {
  readonly key: Uint8Array;
  /** The key's `keyText`. */
  readonly name: string;
  /** The rows of the entry's version with this commit, for each of the page's indexes. */
  known?:
    | { readonly commit: bigint; readonly valueBytes: number; readonly rows: readonly (readonly Row[])[] }
    | undefined;
}

/** What the steps of one request share. */
export interface Page {
  readonly request: kvrpcpb.ClearEntriesRequest;
  readonly heads: PageHeads;
  /** `undefined` unless the leader knows the indexes, and its region holds all their rows. */
  readonly indexes: readonly IndexRows[] | undefined;
  /** What becomes of an entry whose newest version is this put. */
  judge(records: KeyRecords, put: Version): 'delete' | 'keep' | 'transaction';
}

/** What a step has done with the first of its entries. */
export interface PageOutcome {
  /** The number of entries that are decided. */
  done: number;
  /** Those of them that this step or an earlier copy of its request has deleted. */
  count: number;
  readonly left: Uint8Array[];
  readonly errors: kvrpcpb.KeyError[];
  /** Why the next entry is refused. */
  refusal: errorpb.Error | undefined;
}

const { create } = kvrpcpb.GcResponse;
const noRows: RowPlan = [];

/** Decides at least one entry, or is refused. A reservation keeps the entries out together, or they overrule it together. */
export async function removeEntries(
  steps: RegionSteps,
  page: Page,
  entries: readonly PageEntry[],
): Promise<PageOutcome> {
  const { heads, request } = page;
  let timestamps: readonly bigint[] = [];
  let outcome = noOutcome();
  // Entries with rows share a version, as those of a transaction do.
  const whenLatched = (held: HeldKeys) =>
    whenStamped(steps, held, request.indexGeneration ? 1 : entries.length, (fetched) => {
      timestamps = fetched;
      return fetched.length === 0 ? noTimestamps : undefined;
    });
  const decide = (scope: RequestScope, view: RegionView, held: HeldKeys) => {
    outcome = new PageStep(steps, page, scope, view, held).decide(entries, timestamps);
    return create();
  };
  const keys = entries.map(({ key }) => key);
  const step = { keys, heads, decide, whenLatched, computed: () => 1n, needsSafePoint: true, hasEntered: true };
  const { regionError } = await steps.change(
    { context: contextOf(request), overrules: request.overrules },
    create,
    step,
  );
  if (regionError !== undefined) return { ...noOutcome(), refusal: regionError };
  assert(outcome.done > 0 || outcome.refusal !== undefined, "a step decides its page's first entry");
  return outcome;
}

function noOutcome(): PageOutcome {
  return { done: 0, count: 0, left: [], errors: [], refusal: undefined };
}

class PageStep {
  readonly #steps: RegionSteps;
  readonly #page: Page;
  readonly #scope: RequestScope;
  readonly #facts: LeaderFacts;
  readonly #outcome = noOutcome();
  readonly #rows: { readonly records: KeyRecords; readonly start: bigint; readonly commit: bigint }[] = [];

  constructor(steps: RegionSteps, page: Page, scope: RequestScope, view: RegionView, held: HeldKeys) {
    this.#steps = steps;
    this.#page = page;
    this.#scope = scope;
    this.#facts = leaderFactsOf(steps, view, () => new StepRows(scope, held, rowBytesPerPage(steps), view.meter));
  }

  decide(entries: readonly PageEntry[], timestamps: readonly bigint[]): PageOutcome {
    const outcome = this.#outcome;
    const { changes } = this.#scope;
    const { list } = changes;
    for (const entry of entries) {
      const before = list.length;
      try {
        if (!this.#decide(entry, timestamps[outcome.done] ?? (timestamps[0] as bigint))) break;
      } catch (error) {
        // The entries before a damaged one go, and the next step fails.
        if (outcome.done === 0 || list.length > before) throw error;
        break;
      }
      outcome.done += 1;
    }
    // The engine takes ascending records in more quickly, and a garbage collection reads them in one pass.
    for (const { commit, records, start } of this.#rows.sort((a, b) => (a.records.name < b.records.name ? -1 : 1)))
      records.commitAtOnce(changes, { kind: 'delete', start, value: undefined }, commit);
    return outcome;
  }

  /** Returns false if the step ends before the entry. */
  #decide(entry: PageEntry, fetchedTs: bigint): boolean {
    const outcome = this.#outcome;
    const scope = this.#scope;
    const { indexGeneration = 0n, startTs = 0n } = this.#page.request;
    const records = scope.records(entry.key, entry.name);
    if (records.lock !== undefined) {
      outcome.errors.push(lockedError(entry.key, records.lock));
      return true;
    }
    if (startTs > 0n && records.fateOf(startTs).type === 'committed') {
      outcome.count += 1;
      return true;
    }
    outcome.refusal = scope.indexRefusal(entry.name, indexGeneration);
    if (outcome.refusal !== undefined) return false;
    const put = records.newestDataUpTo(maxTimestamp);
    if (put?.write.kind !== 'put') return true;
    const verdict = this.#page.judge(records, put);
    if (verdict === 'keep') return true;
    const rows = verdict === 'delete' ? this.#rowsOf(entry, records, put, fetchedTs) : verdict;
    if (rows === 'later') return false;
    if (rows === 'transaction') {
      outcome.left.push(entry.key);
      return true;
    }
    const newestCommit = newestCommitOf(rows, records.newest.commit);
    const commit = commitTimestampIn(this.#facts, {
      givenOut: startTs,
      fetchedTs,
      newestCommit,
      hasRows: rows.length > 0,
    });
    if (commit === undefined) {
      outcome.refusal = commitAhead;
      return false;
    }
    const start = startTs || fetchedTs;
    records.commitEntry(scope.changes, start, commit, 'delete');
    for (const row of rows) this.#rows.push({ records: row.records, start, commit });
    if (rows !== noRows) this.#steps.hits.leaderRows += 1;
    outcome.count += 1;
    return true;
  }

  #rowsOf({ known, name }: PageEntry, records: KeyRecords, put: Version, fetchedTs: bigint): RowPlan {
    const { indexes, request } = this.#page;
    if (!request.indexGeneration) return noRows;
    if (!this.#facts.mayCompute(fetchedTs)) return 'transaction';
    const isKnown = known?.commit === put.at && this.#scope.indexesOf(name) === indexes;
    return this.#facts.rows().plan(records, records.valueOf(put.write), undefined, isKnown ? known.rows : undefined);
  }
}

/** The work on rows that a step of a `clear` takes on, in bytes as `StepRows` counts them. */
export function rowBytesPerPage({ limits }: RegionSteps): number {
  return 2 * limits.rowBytesPerStep;
}
