import { laterOf, timestampOf } from '../timestamp.ts';

/** A commit of an entry, by the entry's `keyText`. It may not have been applied: the record decides. */
export interface RecentChange {
  readonly name: string;
  readonly commit: bigint;
}

/** Entries from `from` to just before `to`, as `keyText`. */
export interface NameRange {
  readonly from: string;
  readonly to: string;
}

interface Placed {
  /** The latest commit up to here, which rises along the list although commits come out of order. */
  readonly latest: bigint;
}

/** Commits that were proposed one after the other, sorted by name. */
interface Block extends Placed {
  readonly names: readonly string[];
  readonly commits: BigUint64Array;
  readonly earliest: bigint;
  readonly bytes: number;
}

const blockCommits = 256;
const keptUnwatched = 512;
/** What a commit costs beside its name. */
const commitBytes = 32;
/**
 * Commits beyond `leastBytes` are kept for a minute. After a split or an election a watcher passes over the region's records once, and
 * must find here what was committed meanwhile, or it would need pass after pass.
 */
const keptTime = timestampOf(60_000, 0);
const leastBytes = 4 * 1024 * 1024;
const mostBytes = 32 * 1024 * 1024;

/**
 * The latest commits of a region, in blocks. A question costs a search in each block of its time and the commits that it gets, both for a
 * watcher that is far behind and for one of a quiet range beside busy keys.
 */
export class CommitList {
  /** No commit that was dropped is later. */
  forgottenUpTo = 0n;
  readonly #blocks: Block[] = [];
  #bytes = 0;
  /** The commits behind the last block. */
  #newest: (RecentChange & Placed)[] = [];
  #latest = 0n;

  add(name: string, commit: bigint): void {
    this.#latest = laterOf(this.#latest, commit);
    this.#newest.push({ name, commit, latest: this.#latest });
  }

  /** Drops what no watcher is likely to ask for. */
  trimWatched(): void {
    if (this.#newest.length < blockCommits) return;
    const block = blockOf(this.#newest, this.#latest);
    this.#newest = [];
    this.#blocks.push(block);
    this.#bytes += block.bytes;
    const isOld = (): boolean => (this.#blocks[0] as Block).latest < block.latest - keptTime;
    while (this.#bytes > mostBytes || (this.#bytes > leastBytes && isOld())) this.#dropBlock();
  }

  /** Keeps enough for a watch that is just beginning, and sorts nothing. */
  trimUnwatched(): void {
    if (this.#newest.length <= 2 * keptUnwatched) return;
    while (this.#blocks.length > 0) this.#dropBlock();
    this.forgottenUpTo = (this.#newest.at(-keptUnwatched - 1) as Placed).latest;
    this.#newest = this.#newest.slice(-keptUnwatched);
  }

  /** All commits of a range between two timestamps, in no order. The answer's `upTo` is lowered so that there are about `limit` at most. */
  between(after: bigint, until: bigint, range: NameRange, limit: number): { changes: RecentChange[]; upTo: bigint } {
    let upTo = until;
    let changes: RecentChange[] = [];
    const take = (found: readonly RecentChange[]): void => {
      for (const change of found) if (change.commit <= upTo) changes.push(change);
      if (changes.length <= limit) return;
      upTo = BigUint64Array.from(changes, ({ commit }) => commit).sort()[limit - 1] as bigint;
      changes = changes.filter(({ commit }) => commit <= upTo);
    };
    for (const block of partAfter(this.#blocks, after)) {
      if (block.earliest <= upTo) take(changesIn(block, after, range));
    }
    take(this.#newestIn(after, range));
    return { changes, upTo };
  }

  /** One of the latest commits of a range after a timestamp; 0 if there is none. */
  anyAfter(after: bigint, range: NameRange): bigint {
    let found = this.#newestIn(after, range);
    const blocks = partAfter(this.#blocks, after);
    while (blocks.length > 0 && found.length === 0) found = changesIn(blocks.pop() as Block, after, range);
    return found.reduce((latest, { commit }) => laterOf(latest, commit), 0n);
  }

  #newestIn(after: bigint, { from, to }: NameRange): RecentChange[] {
    return partAfter(this.#newest, after).filter(({ commit, name }) => from <= name && name < to && commit > after);
  }

  #dropBlock(): void {
    const { bytes, latest } = this.#blocks.shift() as Block;
    this.#bytes -= bytes;
    this.forgottenUpTo = latest;
  }
}

function blockOf(changes: RecentChange[], latest: bigint): Block {
  const names = changes.sort((left, right) => (left.name < right.name ? -1 : 1)).map(({ name }) => name);
  const commits = BigUint64Array.from(changes, ({ commit }) => commit);
  const bytes = names.reduce((sum, name) => sum + name.length + commitBytes, 0);
  return { names, commits, earliest: commits.toSorted()[0] as bigint, latest, bytes };
}

function changesIn({ commits, names }: Block, after: bigint, { from, to }: NameRange): RecentChange[] {
  const found: RecentChange[] = [];
  for (let at = firstWhere(names, (name) => name >= from); at < names.length && (names[at] as string) < to; at += 1) {
    const commit = commits[at] as bigint;
    if (commit > after) found.push({ name: names[at] as string, commit });
  }
  return found;
}

function partAfter<Item extends Placed>(items: readonly Item[], after: bigint): Item[] {
  return items.slice(firstWhere(items, ({ latest }) => latest > after));
}

/** The first position from which on a condition holds. */
function firstWhere<Item>(items: readonly Item[], holds: (item: Item) => boolean): number {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (holds(items[middle] as Item)) high = middle;
    else low = middle + 1;
  }
  return low;
}
