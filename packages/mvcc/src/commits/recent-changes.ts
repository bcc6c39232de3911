import { earlierOf, maxTimestamp } from '@flotilla/txn-format';
import type { TransactionLimits } from '../limits.ts';
import type { EntryEvent } from '../records/record-changes.ts';
import { CommitList } from './commit-list.ts';
import type { NameRange, RecentChange } from './earliest-changes.ts';
import type { HistoryIndex } from './history-index.ts';
import { IntervalTree } from './interval-tree.ts';

type Wake = (latest: bigint) => void;

/**
 * What the leader of one region remembers for watchers and an archive: the keys of the latest commits, and while somebody watches,
 * the open locks. Older commits are found in the records themselves.
 */
export class RecentChanges {
  /** The start timestamps of locks that may be open, by name; `undefined` while nobody watches. */
  locks: Map<string, bigint> | undefined;
  /** Whether `locks` has those too that were open before the watching began. */
  hasAllLocks = false;
  /** When the region was last asked for changes, in monotonic milliseconds. */
  watchedAtMs = 0;
  readonly commits: CommitList;
  /** Set once `commits` also has what earlier leaders committed after this timestamp. */
  recalledAfter: bigint | undefined;
  /** What passes over the records have found. */
  readonly indexes: Set<HistoryIndex> = new Set();
  /** Is told of each write when it is proposed and when it has ended, while the region has subscriptions. */
  feed: Record<'foresee' | 'hear', (events: readonly EntryEvent[]) => void> | undefined;
  #loading: Promise<void> | undefined;
  readonly #waiters = new IntervalTree<Wake>();
  readonly #followers = new IntervalTree<(name: string) => void>();

  constructor(limits: TransactionLimits) {
    this.commits = new CommitList(limits);
  }

  /** Follows locks from now on. `load` gives the earlier ones, or `undefined` if it cannot. */
  followLocks(load: () => Promise<readonly (readonly [string, bigint])[] | undefined>): Promise<void> | undefined {
    if (this.hasAllLocks) return undefined;
    this.locks ??= new Map();
    const { locks } = this;
    this.#loading ??= load()
      .then((earlier) => {
        for (const [name, start] of earlier ?? []) if (!locks.has(name)) locks.set(name, start);
        this.hasAllLocks = earlier !== undefined && this.locks === locks;
      })
      .finally(() => {
        this.#loading = undefined;
      });
    return this.#loading;
  }

  /** Takes in all applied commits after a timestamp. The list may have some of them already. */
  recall(after: bigint, found: readonly RecentChange[]): void {
    this.recalledAfter = after;
    this.commits.forgottenUpTo = earlierOf(this.commits.forgottenUpTo, after);
    for (const { commit, name } of found) {
      this.commits.add(name, commit);
      this.commits.trimWatched();
    }
  }

  /** Stops following locks. */
  unwatch(): void {
    this.locks = undefined;
    this.hasAllLocks = false;
  }

  /** Notes a write before it is proposed, so that no reader can find it applied and not noted. */
  propose(events: readonly EntryEvent[]): void {
    for (const event of events) {
      for (const note of this.#followers.at(event.name)) note(event.name);
      if (event.type === 'locked') this.locks?.set(event.name, event.start);
      if (event.type !== 'changed') continue;
      this.commits.add(event.name, event.commit);
      // Such an index was made for a request with a wrong timestamp, and must not mislead other watchers.
      if (this.indexes.size > 0) for (const index of this.indexes) if (index.covers(event)) this.indexes.delete(index);
    }
    if (this.locks === undefined && this.indexes.size === 0) this.commits.trimUnwatched();
    else this.commits.trimWatched();
    this.feed?.foresee(events);
  }

  /** Wakes those who wait for a write that has ended. A lock wakes them too, since locks alone can commit a transaction. */
  settle(events: readonly EntryEvent[], isApplied: boolean): void {
    if (this.locks === undefined) return;
    for (const event of events) {
      const { name } = event;
      if (event.type === 'unlocked') {
        if (isApplied) this.locks.delete(name);
        continue;
      }
      const latest = event.type === 'changed' ? event.commit : maxTimestamp;
      for (const wake of this.#waiters.at(name)) wake(latest);
    }
    this.feed?.hear(events);
  }

  /** Calls `note` before each write or lock of a key in the range is proposed, until the returned function is called. */
  followProposals(range: NameRange, note: (name: string) => void): () => void {
    return this.#followers.add(range, note);
  }

  /** Calls `wake` at each write to the range, until the returned function is called. */
  listen(range: NameRange, wake: Wake): () => void {
    return this.#waiters.add(range, wake);
  }
}
