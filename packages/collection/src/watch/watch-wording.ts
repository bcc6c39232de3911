import type { BytePair } from '@flotilla/txn-client';
import { invalid } from '../call-options.ts';
import type { CollectionShape, StoredRange } from '../entries/collection-shape.ts';
import { stretchesOf } from '../entries/stretches.ts';
import { formatVersion, parseVersion, type Timestamps, versionBehind } from '../entries/version.ts';
import { ChangeDecoder } from './change-decoder.ts';
import type { FetchedChange } from './change-round.ts';
import { CollectionWatch, checkedFlag, type WatchDependencies, type Wording } from './collection-watch.ts';
import type { ChangeWithPrevious as Reported, WatchOptions } from './watch-calls.ts';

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
  const wording = new WatchWording(shape, decoder, after === undefined ? undefined : parseVersion('after', after));
  const plan = { ranges: stretchesOf(range), withPrevious, initial, hasEntriesAfterReset: true, signal, timeoutMs };
  return new CollectionWatch(deps, plan, wording);
}

/** What `watch` gives: each change by itself, and the marks `reset` and `current`. */
class WatchWording<Value, Key> implements Wording<Reported<Value, Key>> {
  readonly #shape: CollectionShape<Value, Key>;
  readonly #decoder: ChangeDecoder;
  readonly #after: Timestamps | undefined;

  constructor(shape: CollectionShape<Value, Key>, decoder: ChangeDecoder, after: Timestamps | undefined) {
    this.#shape = shape;
    this.#decoder = decoder;
    this.#after = after;
  }

  beginning(now: bigint): Timestamps | 'lost' | undefined {
    // A version of the future comes from another cluster.
    return this.#after !== undefined && this.#after.commit > now ? 'lost' : this.#after;
  }

  reset(now: bigint): Iterable<Reported<Value, Key>> {
    return [{ type: 'reset', version: versionBehind(now) }];
  }

  current(position: bigint): Iterable<Reported<Value, Key>> {
    return [{ type: 'current', version: versionBehind(position) }];
  }

  *entries(pairs: readonly BytePair[], noteUse: () => void): Generator<Reported<Value, Key>> {
    for (const pair of pairs) {
      const { key, value, version } = this.#shape.entryOf(pair);
      noteUse();
      yield { type: 'put', key, value, version };
    }
  }

  *changes(changes: readonly FetchedChange[], first: number, end: number): Generator<Reported<Value, Key>> {
    for (let at = first; at < end; at += 1) yield this.#decoder.decode(this.#shape, changes[at] as FetchedChange);
  }
}
