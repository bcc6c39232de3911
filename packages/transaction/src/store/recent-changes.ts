import { laterOf, maxTimestamp } from '../timestamp.ts';
import type { EntryEvent } from './record-changes.ts';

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

interface Waiter extends NameRange {
  readonly wake: (latest: bigint) => void;
}

/** Enough for a watch that is just beginning. */
const keptUnwatched = 512;
const keptWatched = 65_536;

/**
 * What the leader of one region remembers of its collections for watchers: the keys of the latest commits, and while somebody watches,
 * the open locks. Older commits are found in the records themselves.
 */
export class RecentChanges {
  /** The start timestamps of locks that may be open, by name; `undefined` while nobody watches. */
  locks: Map<string, bigint> | undefined;
  /** Whether `locks` has those too that were open before the watching began. */
  hasAllLocks = false;
  /** When the region was last asked for changes, in monotonic milliseconds. */
  watchedAtMs = 0;
  /** Each with the latest commit up to it, which rises although commits come out of order. */
  #changes: (RecentChange & { readonly latest: bigint })[] = [];
  #forgottenUpTo = 0n;
  #loading: Promise<void> | undefined;
  readonly #rangeWaiters = new Set<Waiter>();
  readonly #keyWaiters = new Map<string, Set<Waiter>>();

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

  /** Stops following locks. */
  unwatch(): void {
    this.locks = undefined;
    this.hasAllLocks = false;
  }

  /** Notes a write before it is proposed, so that no reader can find it applied and not noted. */
  propose(events: readonly EntryEvent[]): void {
    for (const event of events) {
      if (event.type === 'locked') this.locks?.set(event.name, event.start);
      if (event.type !== 'changed') continue;
      const latest = laterOf(this.#changes.at(-1)?.latest ?? this.#forgottenUpTo, event.commit);
      this.#changes.push({ name: event.name, commit: event.commit, latest });
    }
    const kept = this.locks === undefined ? keptUnwatched : keptWatched;
    if (this.#changes.length <= 2 * kept) return;
    this.#forgottenUpTo = this.#changes.at(-kept - 1)?.latest ?? 0n;
    this.#changes = this.#changes.slice(-kept);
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
      for (const waiter of this.#keyWaiters.get(name) ?? []) waiter.wake(latest);
      for (const waiter of this.#rangeWaiters) if (waiter.from <= name && name < waiter.to) waiter.wake(latest);
    }
  }

  /** Whether all commits that this leader has made after a timestamp are remembered. */
  reachesBackTo(after: bigint): boolean {
    return after >= this.#forgottenUpTo;
  }

  /** The commits of a range after a timestamp, in the order in which they were proposed. */
  *after(after: bigint, { from, to }: NameRange): Generator<RecentChange> {
    const changes = this.#changes;
    let [low, high] = [0, changes.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((changes[middle]?.latest as bigint) > after) high = middle;
      else low = middle + 1;
    }
    for (let at = low; at < changes.length; at += 1) {
      const change = changes[at] as RecentChange;
      if (change.commit > after && from <= change.name && change.name < to) yield change;
    }
  }

  /** Calls `wake` at each write to the range, until the returned function is called. */
  listen(range: NameRange, wake: Waiter['wake']): () => void {
    const { from, to } = range;
    const waiter = { from, to, wake };
    const isOneKey = to === `${from}\0`;
    const waiters = isOneKey ? (this.#keyWaiters.get(from) ?? new Set()) : this.#rangeWaiters;
    if (isOneKey) this.#keyWaiters.set(from, waiters);
    waiters.add(waiter);
    return () => {
      if (waiters.delete(waiter) && isOneKey && waiters.size === 0) this.#keyWaiters.delete(from);
    };
  }
}
