import { createNameMap } from '../name-map.ts';
import { laterOf } from '../timestamp.ts';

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

/** Up to this many commits are looked through one by one. */
const maxPassed = 256;

/**
 * Commits in the order in which they were proposed. A watcher of a busy range asks for the last few of them. A watcher of a quiet range
 * beside busy keys asks from far back, again and again, and is answered by an index of names, which is built only for such questions.
 */
export class CommitList {
  /** No commit that was dropped is later. */
  forgottenUpTo = 0n;
  /** Each with the latest commit up to it, which rises although commits come out of order. */
  #changes: (RecentChange & { readonly latest: bigint })[] = [];
  /** The positions of the first `#indexed` commits, by name. */
  readonly #positions = createNameMap<number[]>();
  #indexed = 0;

  add(name: string, commit: bigint): void {
    this.#changes.push({ name, commit, latest: laterOf(this.#changes.at(-1)?.latest ?? this.forgottenUpTo, commit) });
  }

  /** Drops all but the latest `kept` commits, once there are twice as many. */
  trim(kept: number): void {
    if (this.#changes.length <= 2 * kept) return;
    this.forgottenUpTo = this.#changes.at(-kept - 1)?.latest ?? 0n;
    this.#changes = this.#changes.slice(-kept);
    this.#positions.clear();
    this.#indexed = 0;
  }

  /** The commits of a range after a timestamp, in their order. */
  after(after: bigint, range: NameRange): RecentChange[] {
    const changes = this.#changes;
    let [low, high] = [0, changes.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((changes[middle]?.latest as bigint) > after) high = middle;
      else low = middle + 1;
    }
    const positions = changes.length - low > maxPassed ? this.#positionsIn(range, low) : undefined;
    const candidates = positions?.map((at) => changes[at] as RecentChange) ?? changes.slice(low);
    return candidates.filter(({ commit, name }) => range.from <= name && name < range.to && commit > after);
  }

  /** The positions of a range from `first` on; `undefined` if the range has so many names that looking through is quicker. */
  #positionsIn({ from, to }: NameRange, first: number): number[] | undefined {
    const changes = this.#changes;
    for (; this.#indexed < changes.length; this.#indexed += 1) {
      const { name } = changes[this.#indexed] as RecentChange;
      if (this.#positions.get(name)?.push(this.#indexed) === undefined) this.#positions.set(name, [this.#indexed]);
    }
    const found: number[] = [];
    let namesLeft = (changes.length - first) >> 2;
    for (const [name, positions] of this.#positions.entries(from)) {
      if (name >= to) break;
      namesLeft -= 1;
      if (namesLeft < 0) return undefined;
      for (let at = positions.length - 1; at >= 0 && (positions[at] as number) >= first; at -= 1) {
        found.push(positions[at] as number);
      }
    }
    return found.sort((left, right) => left - right);
  }
}
