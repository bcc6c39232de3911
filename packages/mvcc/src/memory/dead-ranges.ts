import { firstWhere } from '@flotilla/runtime';
import { laterOf, physicalOf } from '@flotilla/txn-format';
import type { TransactionLimits } from '../limits.ts';
import type { ShortcutHits } from '../transaction-figures.ts';

/** Keys from `from` to just before `to`, as `keyText`, of which no snapshot from `since` on has any. */
export interface DeadRange {
  readonly from: string;
  readonly to: string;
  readonly since: bigint;
  /** How many deleted keys it has, at most. */
  readonly keys: number;
}

/** A scan that reports the runs of deleted keys that it passes. */
export interface DeadRangeSurvey {
  /** Shorter runs are not reported. */
  readonly minKeys: number;
  add(range: DeadRange): void;
  end(): void;
}

/** Neighbours become one range once they are this much older than the newest. Until then slightly older snapshots can use the older one. */
const joinAfterMs = 5_000;

/**
 * The runs of deleted keys that scans have passed in one region, so that later scans jump over them. Deleted keys stay for as long as
 * old versions do, and a queue has all of them before its first key. The leader cuts a range at each key that gets a value.
 */
export class DeadRanges {
  readonly #limits: TransactionLimits;
  readonly #hits: ShortcutHits;
  /** In key order, without overlaps. */
  #ranges: DeadRange[];
  /** The deleted keys that surveys have reported since `takeLearned` last returned true. */
  #learnedKeys = 0;
  /** For each survey, the keys that got a value since it began. */
  readonly #surveys = new Set<string[]>();

  constructor(limits: TransactionLimits, hits: ShortcutHits, saved: readonly DeadRange[] = []) {
    this.#ranges = saved.slice(0, limits.deadRanges);
    hits.savedDeadRanges += this.#ranges.length;
    this.#limits = limits;
    this.#hits = hits;
  }

  get isEmpty(): boolean {
    return this.#ranges.length === 0;
  }

  /** The far end of the dead keys that begin at `name`, or in reverse end just before it; `name` itself if there are none. */
  skip(name: string, version: bigint, isReverse: boolean): string {
    let edge = name;
    let at = this.#firstEndingAfter(name);
    if (isReverse && this.#ranges[at - 1]?.to === name) at -= 1;
    for (let range = this.#ranges[at]; range !== undefined && range.since <= version; range = this.#ranges[at]) {
      if (isReverse ? range.to < edge || range.from >= edge : range.from > edge) break;
      edge = isReverse ? range.from : range.to;
      at += isReverse ? -1 : 1;
    }
    if (edge !== name) this.#hits.deadRanges += 1;
    return edge;
  }

  /** Notes keys that may have got a value or a lock. To be called after the write, and before its latches are released. */
  cut(names: readonly string[]): void {
    for (const written of this.#surveys) {
      for (const name of names) written.push(name);
      if (written.length > this.#limits.writesBesideScan) this.#surveys.delete(written);
    }
    if (!this.isEmpty) for (const name of names) this.#remove(name, `${name}\0`);
  }

  /** Forgets all ranges, also those that the surveys under way would report. */
  clear(): void {
    this.#ranges = [];
    this.#surveys.clear();
  }

  /** Begins a survey, which has to come before the snapshot that it reads. */
  survey(): DeadRangeSurvey {
    const written: string[] = [];
    this.#surveys.add(written);
    return {
      minKeys: this.#limits.minKeysPerDeadRange,
      add: (range) => {
        if (!this.#surveys.has(written) || range.from >= range.to) return;
        this.#learnedKeys += range.keys;
        const position = this.#remove(range.from, range.to);
        this.#ranges.splice(position, 0, range);
        for (const name of written) if (range.from <= name && name < range.to) this.#remove(name, `${name}\0`);
        this.#join(physicalOf(range.since) - joinAfterMs);
      },
      end: () => this.#surveys.delete(written),
    };
  }

  /** Whether surveys have found enough deleted keys to save the ranges again. */
  takeLearned(): boolean {
    if (this.#learnedKeys < this.#limits.minKeysPerSavedRange) return false;
    this.#learnedKeys = 0;
    return true;
  }

  /** The ranges, with all neighbours as one. */
  joined(): DeadRange[] {
    return joinNeighbours(this.#ranges, () => true);
  }

  /** Takes keys out of the ranges; returns the position of the gap. */
  #remove(from: string, to: string): number {
    const first = this.#firstEndingAfter(from);
    let after = first;
    while (after < this.#ranges.length && (this.#ranges[after] as DeadRange).from < to) after += 1;
    if (after === first) return first;
    const [low, high] = [this.#ranges[first] as DeadRange, this.#ranges[after - 1] as DeadRange];
    const below = low.from < from ? [{ ...low, to: from }] : [];
    this.#ranges.splice(first, after - first, ...below, ...(to < high.to ? [{ ...high, from: to }] : []));
    if (this.#ranges.length <= this.#limits.deadRanges) return first + below.length;
    this.#ranges = [];
    return 0;
  }

  #join(upToMs: number): void {
    const isCrowded = this.#ranges.length > this.#limits.deadRanges / 2;
    const joined = joinNeighbours(this.#ranges, (since) => isCrowded || physicalOf(since) <= upToMs);
    this.#ranges = joined.length > this.#limits.deadRanges ? [] : joined;
  }

  #firstEndingAfter(name: string): number {
    return firstWhere(0, this.#ranges.length, (at) => (this.#ranges[at] as DeadRange).to > name);
  }
}

function joinNeighbours(ranges: readonly DeadRange[], mayJoin: (since: bigint) => boolean): DeadRange[] {
  const joined: DeadRange[] = [];
  for (const range of ranges) {
    const last = joined.at(-1);
    const since = laterOf(last?.since ?? 0n, range.since);
    if (last?.to !== range.from || !mayJoin(since)) joined.push(range);
    else joined[joined.length - 1] = { from: last.from, to: range.to, since, keys: last.keys + range.keys };
  }
  return joined;
}
