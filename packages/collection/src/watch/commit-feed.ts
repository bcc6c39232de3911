import type { kvrpcpb } from '@flotilla/protocol';
import type { BytePair } from '@flotilla/txn-client';
import { maxTimestamp } from '@flotilla/txn-format';
import { callOptions, checkOptions, invalid, shown } from '../call-options.ts';
import { failingWith } from '../entries/prepared-items.ts';
import type { Timestamps } from '../entries/version.ts';
import { ChangeDecoder } from './change-decoder.ts';
import { type FetchedChange, sizeOf } from './change-round.ts';
import { CollectionWatch, checkedFlag, type WatchDependencies, type Wording } from './collection-watch.ts';
import type { ChangesOptions, Commit, CommitChange } from './commit-calls.ts';
import { CommitCursors, nowhere, type Place } from './commit-cursor.ts';
import { disjointRanges, indexOfRange, type NamedRange, namedRangesOf } from './watched-ranges.ts';

/** A larger commit is given in several items. */
const maxItemBytes = 16 * 1024 * 1024;
/** The usual time leaves most of the shortest lifetime of old versions, ten seconds, for coming back. */
const progress = { leastMs: 100, usualMs: 3_000, mostMs: 86_400_000 };
const known = { ...callOptions, after: true, initial: true, previous: true, progressMs: true };

/** `db.changes`. A wrong argument fails the first step, as other errors do. */
export function commitsOf(
  deps: WatchDependencies,
  clusterId: () => number,
  given: unknown,
  givenOptions: ChangesOptions = {},
): AsyncIterableIterator<Commit> {
  try {
    const named = namedRangesOf(given, deps.home);
    const options = checkOptions('changes', givenOptions, known);
    const { after, progressMs = progress.usualMs, signal, timeoutMs } = options;
    if (!(typeof progressMs === 'number' && progressMs >= progress.leastMs && progressMs <= progress.mostMs))
      throw invalid(`progressMs: must be from ${progress.leastMs} to ${progress.mostMs}, got ${shown(progressMs)}`);
    const initial = checkedFlag('initial', options.initial);
    const withPrevious = checkedFlag('previous', options.previous);
    const ranges = disjointRanges(named);
    const cursors = new CommitCursors(named, clusterId);
    const resumed = (after ?? '') === '' ? undefined : cursors.parse(after);
    const decoder = new ChangeDecoder(deps, withPrevious, (change) => cursors.format(placeOf(change, 0)));
    const plan = { ranges, withPrevious, initial, hasEntriesAfterReset: initial, progressMs, signal, timeoutMs };
    return new CollectionWatch(deps, plan, new CommitWording(ranges, cursors, decoder, resumed, initial));
  } catch (error) {
    return failingWith(error);
  }
}

/** What `db.changes` gives: an item for each commit, and one without changes whenever the watch is current. */
class CommitWording implements Wording<Commit> {
  readonly #ranges: readonly NamedRange[];
  readonly #cursors: CommitCursors;
  readonly #decoder: ChangeDecoder;
  readonly #resumed: Place | undefined;
  readonly #withEntries: boolean;
  /** Without entries, the first item after a reset tells of it, since its cursor is the first that can be resumed. */
  #isResetUntold = false;
  /** The next item, and the number of its commit's changes up to its end. */
  #gathered: CommitChange[] = [];
  #bytes = 0;
  #count = 0;

  constructor(
    ranges: readonly NamedRange[],
    cursors: CommitCursors,
    decoder: ChangeDecoder,
    resumed: Place | undefined,
    withEntries: boolean,
  ) {
    this.#ranges = ranges;
    this.#cursors = cursors;
    this.#decoder = decoder;
    this.#resumed = resumed;
    this.#withEntries = withEntries;
  }

  beginning(now: bigint): Timestamps | 'lost' | undefined {
    if (this.#resumed === undefined) return undefined;
    if (this.#resumed === nowhere) return 'lost';
    const { commit, given, start } = this.#resumed;
    if (commit > now) throw invalid('after: the cursor lies in the future, so this database has not given it');
    // An unfinished commit is read again, and `changes` leaves its beginning out.
    return { commit, start: given > 0 ? start - 1n : start };
  }

  reset(): Iterable<Commit> {
    this.#take();
    this.#count = 0;
    this.#isResetUntold = !this.#withEntries;
    return this.#withEntries
      ? [{ cursor: this.#cursors.format(nowhere), changes: [], reset: true, partial: true }]
      : [];
  }

  current(position: bigint): Iterable<Commit> {
    const item = { cursor: this.#cursors.format({ commit: position, start: maxTimestamp, given: 0 }), changes: [] };
    const isReset = this.#isResetUntold;
    this.#isResetUntold = false;
    return [isReset ? { ...item, reset: true } : item];
  }

  *entries(pairs: readonly BytePair[], noteUse: () => void): Generator<Commit> {
    const changes = pairs.map((pair): CommitChange => {
      const { name, shape } = this.#rangeOf(pair.key);
      const { key, value, version } = shape.entryOf(pair);
      return { collection: shape.name, range: name, type: 'put', key, value, version };
    });
    noteUse();
    yield { cursor: this.#cursors.format(nowhere), changes, partial: true };
  }

  *changes(changes: readonly FetchedChange[], first: number, end: number, goesOn: boolean): Generator<Commit> {
    for (let at = first; at < end; at += 1) {
      const fetched = changes[at] as FetchedChange;
      const { change } = fetched;
      if (this.#bytes + sizeOf(change) > maxItemBytes && this.#gathered.length > 0)
        yield { cursor: this.#cursors.format(placeOf(change, this.#count)), changes: this.#take(), partial: true };
      this.#count += 1;
      if (!this.#wasGiven(change)) this.#gather(fetched);
      const next = at + 1 < end ? changes[at + 1]?.change : undefined;
      if (next === undefined ? goesOn : next.commitTs === change.commitTs && next.startTs === change.startTs) continue;
      this.#count = 0;
      if (this.#gathered.length > 0) yield { cursor: this.#cursors.format(placeOf(change, 0)), changes: this.#take() };
    }
  }

  #wasGiven({ commitTs, startTs }: kvrpcpb.EntryChange): boolean {
    const resumed = this.#resumed ?? nowhere;
    return this.#count <= resumed.given && commitTs === resumed.commit && startTs === resumed.start;
  }

  #gather(fetched: FetchedChange): void {
    const { name, shape } = this.#rangeOf(fetched.change.key);
    const change = { collection: shape.name, range: name, ...this.#decoder.decode(shape, fetched) };
    this.#gathered.push(change as CommitChange);
    this.#bytes += sizeOf(fetched.change);
  }

  #take(): CommitChange[] {
    const gathered = this.#gathered;
    this.#gathered = [];
    this.#bytes = 0;
    return gathered;
  }

  #rangeOf(key: Uint8Array): NamedRange {
    return this.#ranges[indexOfRange(this.#ranges, key)] as NamedRange;
  }
}

function placeOf({ commitTs, startTs }: kvrpcpb.EntryChange, given: number): Place {
  return { commit: commitTs, start: startTs, given };
}
