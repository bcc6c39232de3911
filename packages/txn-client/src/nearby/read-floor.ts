import { collectionNameIn, isEntryKey } from '@flotilla/region';
import { assert, fnv32 } from '@flotilla/runtime';
import { laterOf } from '@flotilla/txn-format';

/** What a nearby read covers: some entries, the entries and indexes of the collection that a key belongs to, or all keys. */
export type ReadScope =
  | { readonly type: 'entries'; readonly keys: readonly Uint8Array[] }
  | { readonly type: 'collection'; readonly key: Uint8Array }
  | { readonly type: 'all' };

/** The writes in each of the two generations. A watermark has passed so many writes of one client long before they are forgotten. */
const writesPerGeneration = 16_384;

/**
 * The earliest snapshot that a client's nearby read may have. It has every commit that the client has seen, and the client's own writes to
 * what is read. A write to other keys does not count, so that a client which keeps writing still reads nearby. No clock is involved.
 */
export class ReadFloor {
  /** Invariant: at least every commit of another client that this one has seen, except those that `doubts` stands for. */
  #seen = 0n;
  #doubts = 0;
  #clearedDoubts = 0;
  #latestWrite = 0n;
  /**
   * The latest own commits, by the hashes of their keys and collections. Keys that share a hash share their latest commit, which only makes
   * a read later than it had to be. Until the first nearby read the commits only raise `#seen`.
   */
  #writes: Map<number, bigint> | undefined;
  #olderWrites = new Map<number, bigint>();
  /** No commit in `#olderWrites` is later. */
  #olderUpTo = 0n;

  /** Counts the answers that have shown a state without its timestamp. */
  get doubts(): number {
    return this.#doubts;
  }

  /** Whether the next snapshot has to be later than this moment. */
  get isInDoubt(): boolean {
    return this.#doubts > this.#clearedDoubts;
  }

  /** The earliest timestamp for a read. */
  of(scope: ReadScope): bigint {
    this.#writes ??= new Map();
    if (scope.type === 'all') return laterOf(this.#seen, this.#latestWrite);
    const hashed = scope.type === 'entries' ? scope.keys : [collectionNameIn(scope.key)];
    return hashed.reduce((floor, bytes) => laterOf(floor, this.#writtenAt(fnv32(bytes))), this.#seen);
  }

  /** Notes a read of a snapshot, or of a commit. */
  noteRead(version: bigint): void {
    if (version > this.#seen) this.#seen = version;
  }

  /** Notes the read of an entry. The client learns nothing from its own write. */
  noteEntry(key: Uint8Array, commit: bigint): void {
    if (commit > this.#seen && (this.#writes === undefined || this.#writtenAt(fnv32(key)) !== commit))
      this.#seen = commit;
  }

  /** Notes a commit of this client. */
  noteWrite(written: Iterable<{ readonly key: Uint8Array }>, commit: bigint): void {
    this.#latestWrite = laterOf(this.#latestWrite, commit);
    if (this.#writes === undefined) {
      this.noteRead(commit);
      return;
    }
    for (const { key } of written) {
      if (!isEntryKey(key)) continue;
      this.#remember(fnv32(key), commit);
      this.#remember(fnv32(collectionNameIn(key)), commit);
    }
  }

  /** Notes an answer that has shown the present state, without a timestamp. */
  noteDoubt(): void {
    this.#doubts += 1;
  }

  /** Notes a timestamp that is later than the first `doubts` of those answers. */
  clearDoubts(doubts: number, version: bigint): void {
    assert(doubts <= this.#doubts, 'a timestamp stands only for answers that came before it was asked for');
    this.noteRead(version);
    this.#clearedDoubts = Math.max(this.#clearedDoubts, doubts);
  }

  #writtenAt(hash: number): bigint {
    return this.#writes?.get(hash) ?? this.#olderWrites.get(hash) ?? 0n;
  }

  #remember(hash: number, commit: bigint): void {
    const writes = this.#writes as Map<number, bigint>;
    writes.set(hash, laterOf(this.#writtenAt(hash), commit));
    if (writes.size < writesPerGeneration) return;
    this.noteRead(this.#olderUpTo);
    this.#olderUpTo = this.#latestWrite;
    this.#olderWrites = writes;
    this.#writes = new Map();
  }
}
