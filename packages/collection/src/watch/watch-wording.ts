import type { kvrpcpb } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import type { BytePair } from '@flotilla/txn-client';
import { invalid } from '../call-options.ts';
import type { CollectionShape, StoredRange } from '../entries/collection-shape.ts';
import { stretchesOf } from '../entries/stretches.ts';
import { formatVersion, type Timestamps, versionBehind } from '../entries/version.ts';
import { ChangeDecoder } from './change-decoder.ts';
import type { FetchedChange } from './change-round.ts';
import { CollectionWatch, checkedFlag, type WatchDependencies, type Wording } from './collection-watch.ts';
import type { ChangeWithPrevious as Reported, WatchOptions } from './watch-calls.ts';
import { amongEntries, cursorWithin, parseWatchCursor, type WatchPlace, withCursor } from './watch-cursor.ts';

/** A collection's `watch`. @throws {TransactionError} with code `invalidArgument` or `closed`. */
export function watchOf<Value, Key>(
  deps: WatchDependencies,
  shape: CollectionShape<Value, Key>,
  range: StoredRange,
  options: WatchOptions,
): AsyncIterableIterator<Reported<Value, Key>> {
  const { after, signal, timeoutMs } = options;
  const initial = checkedFlag('initial', options.initial);
  const withPrevious = checkedFlag('previous', options.previous);
  if (initial && after !== undefined)
    throw invalid('initial: cannot be combined with after; a watch either begins or resumes');
  const decoder = new ChangeDecoder(deps, withPrevious, ({ commitTs, startTs }) => formatVersion(commitTs, startTs));
  const wording = new WatchWording(shape, decoder, after === undefined ? undefined : parseWatchCursor(after));
  const plan = { ranges: stretchesOf(range), withPrevious, initial, hasEntriesAfterReset: true, signal, timeoutMs };
  return new CollectionWatch(deps, plan, wording);
}

/** What `watch` gives: each change by itself, and the marks `reset` and `current`. */
class WatchWording<Value, Key> implements Wording<Reported<Value, Key>> {
  readonly #shape: CollectionShape<Value, Key>;
  readonly #decoder: ChangeDecoder;
  readonly #after: WatchPlace | undefined;

  constructor(shape: CollectionShape<Value, Key>, decoder: ChangeDecoder, after: WatchPlace | undefined) {
    this.#shape = shape;
    this.#decoder = decoder;
    this.#after = after;
  }

  beginning(now: bigint): Timestamps | 'lost' | undefined {
    if (this.#after === undefined) return undefined;
    const { commit, key, start } = this.#after;
    // A version of the future comes from another cluster, or from the present entries.
    if (commit > now) return 'lost';
    // An unfinished commit is read again, and `changes` leaves its beginning out.
    return { commit, start: key === undefined ? start : start - 1n };
  }

  reset(now: bigint): Iterable<Reported<Value, Key>> {
    return [withCursor({ type: 'reset', version: versionBehind(now) } as const, amongEntries)];
  }

  current(position: bigint): Iterable<Reported<Value, Key>> {
    const version = versionBehind(position);
    return [withCursor({ type: 'current', version } as const, version)];
  }

  *entries(pairs: readonly BytePair[], noteUse: () => void): Generator<Reported<Value, Key>> {
    for (const pair of pairs) {
      const { key, value, version } = this.#shape.entryOf(pair);
      noteUse();
      yield withCursor({ type: 'put', key, value, version } as const, amongEntries);
    }
  }

  *changes(
    changes: readonly FetchedChange[],
    first: number,
    end: number,
    goesOn: boolean,
  ): Generator<Reported<Value, Key>> {
    for (let at = first; at < end; at += 1) {
      const fetched = changes[at] as FetchedChange;
      if (this.#wasGiven(fetched.change)) continue;
      const change = this.#decoder.decode(this.#shape, fetched);
      const isLast = at + 1 < end ? changes[at + 1]?.change.startTs !== fetched.change.startTs : !goesOn;
      if (!isLast) fetched.cursor ??= cursorWithin(change.version, this.#ownKeyOf(fetched.change));
      yield withCursor(change, fetched.cursor ?? change.version);
    }
  }

  #wasGiven(change: kvrpcpb.EntryChange): boolean {
    const after = this.#after;
    if (after?.key === undefined || change.commitTs !== after.commit || change.startTs !== after.start) return false;
    return compareKeys(this.#ownKeyOf(change), after.key) <= 0;
  }

  #ownKeyOf({ key }: kvrpcpb.EntryChange): Uint8Array {
    return key.subarray(this.#shape.prefix.length);
  }
}
