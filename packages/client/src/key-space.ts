import type { Pair, ScanRange } from './scan-range.ts';

/** Keys of a kind, kept apart from others in the cluster by a prefix that their users do not see. */
export class KeySpace {
  readonly #prefix: Uint8Array;
  /** The first key behind all that have the prefix; empty for the end of the key space. */
  readonly #end: Uint8Array;

  /** Of plain ASCII; an empty prefix leaves keys as they are. */
  constructor(prefix: string) {
    this.#prefix = Buffer.from(prefix, 'ascii');
    const last = this.#prefix.at(-1);
    this.#end = last === undefined ? this.#prefix : Buffer.from([...this.#prefix.subarray(0, -1), last + 1]);
  }

  /** The key as the cluster has it. */
  inner(key: Uint8Array): Uint8Array {
    const prefix = this.#prefix;
    if (prefix.length === 0) return key;
    const inner = Buffer.allocUnsafe(prefix.length + key.length);
    for (let at = 0; at < prefix.length; at += 1) inner[at] = prefix[at] as number;
    inner.set(key, prefix.length);
    return inner;
  }

  /** The key as its user has it, as a view; of a key of this space. */
  outer(key: Uint8Array): Uint8Array {
    return key.subarray(this.#prefix.length);
  }

  /** A user's range as the cluster has it: without bounds it is this space, and no other keys. */
  innerRange({ start, end, ...rest }: ScanRange): ScanRange {
    const isOpen = end === undefined || end.length === 0;
    return { start: this.inner(start ?? noKey), end: isOpen ? this.#end : this.inner(end), ...rest };
  }

  outerPairs(pairs: readonly Pair[]): Pair[] {
    return pairs.map(({ key, value }) => ({ key: this.outer(key), value }));
  }

  /**
   * The part of a cluster key range that lies in this space, in users' keys, with an empty key for each open end;
   * `undefined` when there is no overlap.
   */
  outerRange(range: {
    readonly startKey: Uint8Array;
    readonly endKey: Uint8Array;
  }): { readonly startKey: Uint8Array; readonly endKey: Uint8Array } | undefined {
    const { startKey, endKey } = range;
    const beginsBehind = this.#end.length > 0 && Buffer.compare(startKey, this.#end) >= 0;
    const endsBefore = endKey.length > 0 && Buffer.compare(endKey, this.#prefix) <= 0;
    if (beginsBehind || endsBefore) return undefined;
    const isOpen = endKey.length === 0 || (this.#end.length > 0 && Buffer.compare(endKey, this.#end) >= 0);
    return {
      startKey: Buffer.compare(startKey, this.#prefix) <= 0 ? noKey : this.outer(startKey),
      endKey: isOpen ? noKey : this.outer(endKey),
    };
  }
}

const noKey = new Uint8Array(0);

/** The default prefix of users' keys. */
export const rawKeyPrefix = 'r';
