import type { kvrpcpb } from '@flotilla/protocol';
import { compareKeys, successorOf } from '@flotilla/region';
import { assert } from '@flotilla/runtime';
import { type ClientDependencies, SnapshotReader, TransactionError } from '@flotilla/txn-client';
import { changePages, spanOfRange } from './change-pages.ts';
import { type FetchedChange, fetchedOf, type LargeCommit, type WatchedRanges } from './change-round.ts';

/** Reads the changes of a commit that no batch could hold, a page at a time and in the order of their keys. */
export class LargeCommitReader {
  readonly #deps: ClientDependencies;
  readonly #watched: WatchedRanges;
  readonly #commit: LargeCommit;
  readonly #reader: SnapshotReader;
  readonly #signal: AbortSignal;
  /** The keys that have yet to be read. */
  #from: Uint8Array;
  readonly #end: Uint8Array;

  constructor(deps: ClientDependencies, watched: WatchedRanges, commit: LargeCommit, signal: AbortSignal) {
    this.#deps = deps;
    this.#watched = watched;
    this.#commit = commit;
    this.#reader = new SnapshotReader(commit.commitTs, deps);
    this.#signal = signal;
    this.#from = commit.firstKey;
    this.#end = successorOf(commit.lastKey);
  }

  get hasMore(): boolean {
    return compareKeys(this.#from, this.#end) < 0;
  }

  /** At least one further change. A call that has failed can be repeated. @throws {TransactionError} as `changePages`. */
  async next(): Promise<FetchedChange[]> {
    const { commitTs, startTs } = this.#commit;
    const { ranges, withPrevious } = this.#watched;
    const query = {
      after: commitTs - 1n,
      reader: this.#reader,
      withPrevious,
      signal: this.#signal,
      upTo: () => commitTs,
    };
    for (const range of ranges) {
      const start = compareKeys(range.start, this.#from) > 0 ? range.start : this.#from;
      const end = compareKeys(range.end, this.#end) < 0 ? range.end : this.#end;
      for await (const page of changePages(this.#deps, spanOfRange({ ...range, start, end }), query)) {
        assert(page.upTo === commitTs, 'a store does not divide the changes of one timestamp by time');
        const changes = page.changes.filter((change) => change.startTs === startTs);
        if (changes.length === 0) continue;
        this.#from = successorOf((changes.at(-1) as kvrpcpb.EntryChange).key);
        return changes.map(fetchedOf);
      }
    }
    // The cluster has been restored meanwhile.
    throw new TransactionError('snapshotExpired', 'the rest of a commit is gone');
  }
}
