import { assert, firstWhere } from '@flotilla/runtime';
import { laterOf, physicalPartOf } from '@flotilla/txn-format';
import type { TransactionLimits } from '../limits.ts';
import type { ShortcutHits } from '../transaction-stats.ts';

/** Keys from `from` to just before `to`, as `keyText`, of which no snapshot from `since` on has any. */
export interface TombstoneRun {
  readonly from: string;
  readonly to: string;
  readonly since: bigint;
  /** How many deleted keys it has, at most. */
  readonly keys: number;
}

/** Takes the runs of deleted keys that one scan passes. */
export interface RunRecorder {
  /** Shorter runs are not reported. */
  readonly minKeys: number;
  add(run: TombstoneRun): void;
  end(): void;
}

/** Neighbours become one run once they are this much older than the newest. Until then slightly older snapshots can use the older one. */
const joinAfterMs = 5_000;

/**
 * The runs of deleted keys that scans have passed in one region, so that later scans jump over them. Deleted keys stay for as long as
 * old versions do, and a queue has all of them before its first key. The leader cuts a run at each key that gets a value.
 */
export class TombstoneRuns {
  readonly #limits: TransactionLimits;
  readonly #hits: ShortcutHits;
  /** Invariant: in key order, without overlaps; no key in a run has got a value or a lock since the run was found, except by a write under way. */
  #runs: TombstoneRun[];
  /** The deleted keys that scans have reported since `takeLearned` last returned true. */
  #learnedKeys = 0;
  /** For each recorder, the keys that got a value since it began. */
  readonly #recorders = new Set<string[]>();

  constructor(limits: TransactionLimits, hits: ShortcutHits, saved: readonly TombstoneRun[] = []) {
    this.#runs = saved.slice(0, limits.deadRanges);
    hits.savedDeadRanges += this.#runs.length;
    this.#limits = limits;
    this.#hits = hits;
  }

  get isEmpty(): boolean {
    return this.#runs.length === 0;
  }

  /** The far end of the deleted keys that begin at `name`, or in reverse end just before it; `name` itself if there are none. */
  skip(name: string, version: bigint, isReverse: boolean): string {
    let edge = name;
    let at = this.#firstEndingAfter(name);
    if (isReverse && this.#runs[at - 1]?.to === name) at -= 1;
    for (let run = this.#runs[at]; run !== undefined && run.since <= version; run = this.#runs[at]) {
      if (isReverse ? run.to < edge || run.from >= edge : run.from > edge) break;
      edge = isReverse ? run.from : run.to;
      at += isReverse ? -1 : 1;
    }
    if (edge !== name) this.#hits.deadRanges += 1;
    return edge;
  }

  /** Notes keys that may have got a value or a lock. To be called after the write, and before its latches are released. */
  cut(names: readonly string[]): void {
    for (const written of this.#recorders) {
      for (const name of names) written.push(name);
      if (written.length > this.#limits.writesBesideScan) this.#recorders.delete(written);
    }
    const [first, last] = [this.#runs[0], this.#runs.at(-1)];
    if (first === undefined || last === undefined) return;
    for (const name of names) {
      if (name < first.from || name >= last.to) continue;
      const run = this.#runs[this.#firstEndingAfter(name)];
      if (run !== undefined && run.from <= name) this.#remove(name, `${name}\0`);
    }
  }

  /** Forgets all runs, also those that the scans under way would report. */
  clear(): void {
    this.#runs = [];
    this.#recorders.clear();
  }

  /** Begins to record the runs of a scan. This has to come before the scan's snapshot. */
  record(): RunRecorder {
    const written: string[] = [];
    this.#recorders.add(written);
    return {
      minKeys: this.#limits.minKeysPerDeadRange,
      add: (run) => {
        if (!this.#recorders.has(written) || run.from >= run.to) return;
        this.#learnedKeys += run.keys;
        const position = this.#remove(run.from, run.to);
        const isAfterFormer = (this.#runs[position - 1]?.to ?? '') <= run.from;
        const isBeforeNext = run.to <= (this.#runs[position]?.from ?? run.to);
        assert(isAfterFormer && isBeforeNext, 'tombstone runs do not overlap');
        this.#runs.splice(position, 0, run);
        for (const name of written) if (run.from <= name && name < run.to) this.#remove(name, `${name}\0`);
        this.#join(physicalPartOf(run.since) - joinAfterMs);
      },
      end: () => this.#recorders.delete(written),
    };
  }

  /** Whether scans have found enough deleted keys to save the runs again. */
  takeLearned(): boolean {
    if (this.#learnedKeys < this.#limits.minKeysPerSavedRange) return false;
    this.#learnedKeys = 0;
    return true;
  }

  /** The runs that reach into a range of names. */
  within(from: string, to: string): TombstoneRun[] {
    return this.#runs.filter((run) => run.to > from && run.from < to);
  }

  /** The runs, with all neighbours as one. */
  joined(): TombstoneRun[] {
    return joinNeighbours(this.#runs, () => true);
  }

  /** Takes keys out of the runs; returns the position of the gap. */
  #remove(from: string, to: string): number {
    const first = this.#firstEndingAfter(from);
    let after = first;
    while (after < this.#runs.length && (this.#runs[after] as TombstoneRun).from < to) after += 1;
    if (after === first) return first;
    const low = this.#runs[first] as TombstoneRun;
    const high = this.#runs[after - 1] as TombstoneRun;
    const below = low.from < from ? [{ ...low, to: from }] : [];
    this.#runs.splice(first, after - first, ...below, ...(to < high.to ? [{ ...high, from: to }] : []));
    if (this.#runs.length <= this.#limits.deadRanges) return first + below.length;
    this.#runs = [];
    return 0;
  }

  #join(upToMs: number): void {
    const isCrowded = this.#runs.length > this.#limits.deadRanges / 2;
    const joined = joinNeighbours(this.#runs, (since) => isCrowded || physicalPartOf(since) <= upToMs);
    this.#runs = joined.length > this.#limits.deadRanges ? [] : joined;
  }

  #firstEndingAfter(name: string): number {
    return firstWhere(0, this.#runs.length, (at) => (this.#runs[at] as TombstoneRun).to > name);
  }
}

function joinNeighbours(runs: readonly TombstoneRun[], mayJoin: (since: bigint) => boolean): TombstoneRun[] {
  const joined: TombstoneRun[] = [];
  for (const run of runs) {
    const last = joined.at(-1);
    const since = laterOf(last?.since ?? 0n, run.since);
    if (last?.to !== run.from || !mayJoin(since)) joined.push(run);
    else joined[joined.length - 1] = { from: last.from, to: run.to, since, keys: last.keys + run.keys };
  }
  return joined;
}
