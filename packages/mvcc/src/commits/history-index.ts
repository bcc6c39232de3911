import { compareKeys, keyText } from '@flotilla/region';
import { firstWhere } from '@flotilla/runtime';
import { userKeyOf } from '@flotilla/txn-format';
import type { TransactionLimits } from '../limits.ts';
import { walkCommits } from '../records/commit-walk.ts';
import { rangeWithin } from '../records/key-walk.ts';
import type { RecordSnapshot } from '../region-storage.ts';
import { bytesOfCommits, type EarliestChanges, type NameRange, type RecentChange } from './earliest-changes.ts';

/** The commits that one step has found, sorted by time. */
interface Chunk {
  readonly lowestName: string;
  readonly highestName: string;
  names: readonly string[];
  commits: BigUint64Array;
}

/**
 * The commits of a range between two timestamps, found by one pass over a region's records where the leader does not remember them. Records
 * are sorted by key and a watcher needs them by time, so that each batch would otherwise cost a pass of its own.
 */
export class HistoryIndex {
  readonly range: NameRange;
  readonly after: bigint;
  upTo: bigint;
  bytes = 0;
  isComplete = false;
  /** The first key that has a record. */
  firstName: string | undefined;
  readonly #chunks: Chunk[] = [];
  /** The key of the cluster at which the pass goes on. */
  #next: Uint8Array | undefined;
  #step: Promise<void> | undefined;

  /** Nothing more may be committed in the range up to `upTo`. */
  constructor(range: NameRange, after: bigint, upTo: bigint) {
    this.range = range;
    this.after = after;
    this.upTo = upTo;
  }

  /** Whether a request is answered from here. Only those for the whole range wait for the pass. */
  serves({ from, to }: NameRange, after: bigint): boolean {
    if (after < this.after || after >= this.upTo || from < this.range.from || to > this.range.to) return false;
    return this.isComplete || (to === this.range.to && from <= (this.firstName ?? this.range.from));
  }

  /** Whether a commit belongs in this index. */
  covers({ commit, name }: RecentChange): boolean {
    return commit <= this.upTo && this.range.from <= name && name < this.range.to;
  }

  /** Takes one step of the pass, or joins the one under way. */
  extend(snapshot: RecordSnapshot, limits: TransactionLimits): Promise<void> {
    this.#step ??= this.#pass(snapshot, limits).finally(() => {
      this.#step = undefined;
    });
    return this.#step;
  }

  /** Adds the commits after a timestamp to `found`, which must not reach beyond this index. */
  gather(after: bigint, found: EarliestChanges): void {
    for (const { commits, highestName, lowestName, names } of this.#chunks) {
      if (highestName < found.from || lowestName >= found.to) continue;
      for (let at = firstAfter(commits, after); at < commits.length; at += 1) {
        const change = { name: names[at] as string, commit: commits[at] as bigint };
        if (change.commit > found.upTo) break;
        found.add(change);
      }
    }
  }

  /** Gives up about the later half of the commits. */
  halve(): void {
    const samples: bigint[] = [];
    for (const { commits } of this.#chunks) {
      for (let at = Math.min(32, commits.length >> 1); at < commits.length; at += 64)
        samples.push(commits[at] as bigint);
    }
    const upTo = BigUint64Array.from(samples).sort()[(samples.length - 1) >> 1] ?? this.upTo;
    this.upTo = upTo;
    for (const chunk of this.#chunks) {
      const end = firstAfter(chunk.commits, upTo);
      this.bytes -= bytesOfCommits(chunk.names.slice(end));
      chunk.names = chunk.names.slice(0, end);
      chunk.commits = chunk.commits.slice(0, end);
    }
  }

  /** A step that fails changes nothing. */
  async #pass(snapshot: RecordSnapshot, { historyPageRecords, historyPagesPerStep }: TransactionLimits): Promise<void> {
    const { start: first, end } = rangeWithin(
      snapshot,
      Buffer.from(this.range.from, 'latin1'),
      Buffer.from(this.range.to, 'latin1'),
    );
    const found: RecentChange[] = [];
    const onCommit = (clusterKey: Uint8Array, commit: bigint) => this.#note(clusterKey, commit, found);
    let start = this.#next ?? first;
    for (let pages = 0; pages < historyPagesPerStep && compareKeys(start, end) < 0; pages += 1) {
      start = await walkCommits(snapshot, { start, end, after: this.after, limit: historyPageRecords, onCommit });
    }
    this.#next = start;
    this.isComplete = compareKeys(start, end) >= 0;
    // The index may have been halved meanwhile.
    this.#addChunk(found.filter(({ commit }) => commit <= this.upTo));
  }

  #note(key: Uint8Array, commit: bigint, found: RecentChange[]): void {
    this.firstName ??= nameOf(key);
    if (commit <= this.after || commit > this.upTo) return;
    const name = nameOf(key);
    if (name !== undefined) found.push({ name, commit });
  }

  #addChunk(found: RecentChange[]): void {
    const lowestName = found[0]?.name;
    const highestName = found.at(-1)?.name;
    if (lowestName === undefined || highestName === undefined) return;
    const names = found.sort((left, right) => (left.commit < right.commit ? -1 : 1)).map(({ name }) => name);
    this.#chunks.push({ lowestName, highestName, names, commits: BigUint64Array.from(found, ({ commit }) => commit) });
    this.bytes += bytesOfCommits(names);
  }
}

function firstAfter(commits: BigUint64Array, timestamp: bigint): number {
  return firstWhere(0, commits.length, (at) => (commits[at] as bigint) > timestamp);
}

function nameOf(recordKey: Uint8Array): string | undefined {
  const key = userKeyOf(recordKey);
  return key && keyText(key);
}
