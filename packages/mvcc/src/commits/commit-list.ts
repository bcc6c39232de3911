import { firstWhere } from '@flotilla/runtime';
import { laterOf, timestampAfter } from '@flotilla/txn-format';
import type { TransactionLimits } from '../limits.ts';
import { bytesOfCommits, type EarliestChanges, type NameRange, type RecentChange } from './earliest-changes.ts';

interface Listed {
  /** The latest commit up to here, which rises along the list although commits come out of order. */
  readonly latest: bigint;
}

/** Commits that were proposed one after the other, sorted by name. */
interface Block extends Listed {
  readonly names: readonly string[];
  readonly commits: BigUint64Array;
  readonly earliest: bigint;
  readonly bytes: number;
}

/** Commits beyond `leastBytes` are kept for a minute, and for ten after a call of `hold`. */
const keptTime = timestampAfter(0n, 60_000);
const heldTime = timestampAfter(0n, 600_000);
const leastBytes = 4 * 1024 * 1024;

/**
 * The latest commits of a region, in blocks. A question costs a search in each block of its time and the commits that it gets, both for a
 * watcher that is far behind and for one of a quiet range beside busy keys.
 */
export class CommitList {
  /** No commit that was dropped is later. */
  forgottenUpTo = 0n;
  readonly #limits: TransactionLimits;
  readonly #blocks: Block[] = [];
  #bytes = 0;
  /** The commits behind the last block. */
  #newest: (RecentChange & Listed)[] = [];
  #latest = 0n;
  #heldUntil = 0n;

  constructor(limits: TransactionLimits) {
    this.#limits = limits;
  }

  add(name: string, commit: bigint): void {
    this.#latest = laterOf(this.#latest, commit);
    this.#newest.push({ name, commit, latest: this.#latest });
  }

  /** No commit that was added is later. */
  get latest(): bigint {
    return this.#latest;
  }

  /** Keeps the commits that are made during a history scan, so that its watcher needs no second scan. */
  hold(now: bigint): void {
    this.#heldUntil = now + heldTime;
  }

  /** Drops what no watcher is likely to ask for. */
  trimWatched(): void {
    if (this.#newest.length < this.#limits.commitsPerBlock) return;
    const block = blockOf(this.#newest, this.#latest);
    this.#newest = [];
    this.#blocks.push(block);
    this.#bytes += block.bytes;
    const isOld = (): boolean =>
      block.latest > this.#heldUntil && (this.#blocks[0] as Block).latest < block.latest - keptTime;
    while (this.#bytes > this.#limits.watchedCommitBytes || (this.#bytes > leastBytes && isOld())) this.#dropBlock();
  }

  /** Keeps enough for a watch that is just beginning, and sorts nothing. */
  trimUnwatched(): void {
    const { unwatchedCommits } = this.#limits;
    if (this.#newest.length <= 2 * unwatchedCommits) return;
    while (this.#blocks.length > 0) this.#dropBlock();
    this.forgottenUpTo = (this.#newest.at(-unwatchedCommits - 1) as Listed).latest;
    this.#newest = this.#newest.slice(-unwatchedCommits);
  }

  /** Adds the commits after a timestamp to `found`. */
  gather(after: bigint, found: EarliestChanges): void {
    for (const block of itemsAfter(this.#blocks, after)) {
      if (block.earliest > found.upTo) continue;
      for (const change of changesIn(block, after, found)) found.add(change);
      found.mayEndAt(block.latest);
    }
    for (const change of this.#newestIn(after, found)) found.add(change);
  }

  /** The commits of a range after a timestamp, in no order. */
  *after(after: bigint, range: NameRange): Generator<RecentChange> {
    for (const block of itemsAfter(this.#blocks, after)) yield* changesIn(block, after, range);
    yield* this.#newestIn(after, range);
  }

  /** One of the latest commits of a range after a timestamp; 0 if there is none. */
  anyAfter(after: bigint, range: NameRange): bigint {
    let found = this.#newestIn(after, range);
    const blocks = itemsAfter(this.#blocks, after);
    while (blocks.length > 0 && found.length === 0) found = changesIn(blocks.pop() as Block, after, range);
    return found.reduce((latest, { commit }) => laterOf(latest, commit), 0n);
  }

  #newestIn(after: bigint, { from, to }: NameRange): RecentChange[] {
    return itemsAfter(this.#newest, after).filter(({ commit, name }) => from <= name && name < to && commit > after);
  }

  #dropBlock(): void {
    const { bytes, latest } = this.#blocks.shift() as Block;
    this.#bytes -= bytes;
    this.forgottenUpTo = latest;
  }
}

function blockOf(changes: RecentChange[], latest: bigint): Block {
  const names = changes.sort((left, right) => (left.name < right.name ? -1 : 1)).map(({ name }) => name);
  const commits = new BigUint64Array(changes.length);
  let earliest = latest;
  for (let at = 0; at < changes.length; at += 1) {
    const { commit } = changes[at] as RecentChange;
    commits[at] = commit;
    if (commit < earliest) earliest = commit;
  }
  return { names, commits, earliest, latest, bytes: bytesOfCommits(names) };
}

function changesIn({ commits, names }: Block, after: bigint, { from, to }: NameRange): RecentChange[] {
  const found: RecentChange[] = [];
  const first = firstWhere(0, names.length, (at) => (names[at] as string) >= from);
  for (let at = first; at < names.length && (names[at] as string) < to; at += 1) {
    const commit = commits[at] as bigint;
    if (commit > after) found.push({ name: names[at] as string, commit });
  }
  return found;
}

function itemsAfter<Item extends Listed>(items: readonly Item[], after: bigint): Item[] {
  return items.slice(firstWhere(0, items.length, (at) => (items[at] as Item).latest > after));
}
