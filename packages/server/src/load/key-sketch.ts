// Finds the busiest keys of one second in fixed memory. Each key falls into one of some buckets, and each bucket holds a majority vote
// (Boyer and Moore, 1981): its candidate gains a vote when it comes, and loses one when another key does. A key that has most of its
// bucket's calls wins, and its calls are counted from its election on. After the first calls of a second only a random sample is looked at.
import type { flotillapb } from '@flotilla/protocol';
import { fnv32 } from '@flotilla/runtime';
import { Gaps, sampling } from './gaps.ts';
import type { SpaceAccount } from './key-space.ts';

const buckets = 1_024;
/** So many keys of a second are all looked at. */
const exactKeys = 1_024;
/** The longest name of a collection, and some hundred bytes behind it. */
const mostKeyBytes = 768;

/** A copy of a key for a report. The request that it comes from may be large, and is not kept. */
export function keptKey({ space }: SpaceAccount, key: Uint8Array): flotillapb.LoadKey {
  if (space.kind === 'upkeep') return { space, key: new Uint8Array(0), isCut: false };
  return { space, key: Uint8Array.prototype.slice.call(key, 0, mostKeyBytes), isCut: key.length > mostKeyBytes };
}

/** The sketch of the current second. */
export class KeySketch {
  readonly #hashes = new Int32Array(buckets);
  readonly #votes = new Int32Array(buckets);
  readonly #reads = new Int32Array(buckets);
  readonly #writes = new Int32Array(buckets);
  /** A key is copied only when it comes again, so that keys that are all different cost no copies. */
  readonly #keys = new Map<number, flotillapb.LoadKey>();
  #seen = 0;
  #skipped = 0;
  readonly #gaps = new Gaps();

  /** The key stands for so many `calls`. */
  note(account: SpaceAccount, key: Uint8Array, isWrite: boolean, calls: number): void {
    if (this.#skipped > 0) this.#skipped -= 1;
    else this.#look(account, key, isWrite, calls);
  }

  /** The busiest keys so far, the busiest first. */
  busiest(most: number): flotillapb.KeyLoad[] {
    return [...this.#keys]
      .map(([at, key]) => ({ key, reads: this.#reads[at] as number, writes: this.#writes[at] as number }))
      .sort((one, other) => other.reads + other.writes - one.reads - one.writes)
      .slice(0, most);
  }

  clear(): void {
    this.#votes.fill(0);
    this.#keys.clear();
    this.#seen = 0;
    this.#skipped = 0;
  }

  #look(account: SpaceAccount, key: Uint8Array, isWrite: boolean, calls: number): void {
    this.#seen += 1;
    const weight = this.#seen > exactKeys ? sampling * calls : calls;
    if (this.#seen >= exactKeys) this.#skipped = this.#gaps.next();
    // The length of the account's id tells equal keys of different areas apart.
    const hash = fnv32(key) ^ account.id.length;
    const at = (hash ^ (hash >>> 15)) & (buckets - 1);
    const votes = this.#votes[at] as number;
    if (votes > 0 && this.#hashes[at] === hash) {
      this.#votes[at] = votes + weight;
      if (!this.#keys.has(at)) this.#keys.set(at, keptKey(account, key));
    } else if (votes > weight) {
      this.#votes[at] = votes - weight;
      return;
    } else {
      this.#hashes[at] = hash;
      this.#votes[at] = weight;
      this.#reads[at] = 0;
      this.#writes[at] = 0;
      this.#keys.delete(at);
      // That one key of many was drawn says nothing of how often it comes.
      if (weight > 1) return;
    }
    const counts = isWrite ? this.#writes : this.#reads;
    counts[at] = (counts[at] as number) + weight;
  }
}
