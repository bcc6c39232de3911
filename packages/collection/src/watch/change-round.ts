import type { kvrpcpb } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import { runBounded } from '@flotilla/runtime';
import type { ClientDependencies, SnapshotReader } from '@flotilla/txn-client';
import type { StoredRange } from '../entries/collection-shape.ts';
import { keyBehind } from '../entries/entry-ranges.ts';
import { changePages, type Span, spanOfRange } from './change-pages.ts';

/** The keys that are watched, and what the leaders tell of their changes. */
export interface WatchedRanges {
  /** Invariant: there is at least one, they are sorted, and they do not overlap. */
  readonly ranges: readonly StoredRange[];
  readonly withPrevious: boolean;
}

/** A change, with what all its watchers can share. The first watcher that needs a part computes it. */
export interface FetchedChange {
  readonly change: kvrpcpb.EntryChange;
  version: string | undefined;
  /** The user's part of the value. */
  content: Uint8Array | undefined;
  textKey: string | undefined;
  /** Only of a change that is not the last of its commit. */
  cursor: string | undefined;
}

/** A commit whose changes are left out of a batch, with the first and the last of its keys that are watched. */
export interface LargeCommit {
  readonly commitTs: bigint;
  readonly startTs: bigint;
  firstKey: Uint8Array;
  lastKey: Uint8Array;
}

/** All changes of some ranges that were committed after `after` and up to `upTo`, in the order of their versions. */
export interface ChangeBatch {
  readonly after: bigint;
  readonly upTo: bigint;
  readonly changes: readonly FetchedChange[];
  /** The commits at `upTo`, in order, if they are too large for a batch. `changes` then ends before them. */
  readonly large: readonly LargeCommit[];
  readonly bytes: number;
  /** Whether `upTo` was a fresh timestamp when the round began. */
  readonly isWhole: boolean;
}

/** A round that gathers more than this keeps only the earlier half. */
const maxRoundBytes = 32 * 1024 * 1024;
/** What a change costs beside its key and value. */
const changeBytes = 256;
const regionsAtOnce = 16;

/**
 * Reads the changes of some ranges from all their regions, up to one timestamp. A round keeps nothing of regions for the next one, so that
 * splits, merges, moves and elections can neither lose nor repeat a change.
 */
export class ChangeRound {
  readonly #deps: ClientDependencies;
  readonly #watched: WatchedRanges;
  readonly #after: bigint;
  readonly #reader: SnapshotReader;
  readonly #signal: AbortSignal;
  #upTo: bigint;
  #changes: kvrpcpb.EntryChange[] = [];
  #bytes = 0;
  /** Set once the commits at `#upTo` have proved too large to keep; by their start timestamps. */
  #large: Map<bigint, LargeCommit> | undefined;

  /** The round reaches up to the reader's version. */
  constructor(
    deps: ClientDependencies,
    watched: WatchedRanges,
    after: bigint,
    reader: SnapshotReader,
    signal: AbortSignal,
  ) {
    this.#deps = deps;
    this.#watched = watched;
    this.#after = after;
    this.#reader = reader;
    this.#signal = signal;
    this.#upTo = reader.version;
  }

  /** @throws {TransactionError} with code `snapshotExpired` if the history is gone; or what a request failed of. */
  async run(): Promise<ChangeBatch> {
    const { ranges, withPrevious } = this.#watched;
    const signal = this.#signal;
    const query = { after: this.#after, reader: this.#reader, withPrevious, signal, upTo: () => this.#upTo };
    await runBounded(await spansOf(this.#deps, ranges, signal), regionsAtOnce, async (span) => {
      for await (const page of changePages(this.#deps, span, query)) this.#take(page);
    });
    this.#dropUnwanted();
    const large = [...(this.#large?.values() ?? [])].sort((one, other) => (one.startTs < other.startTs ? -1 : 1));
    // A region that has merged meanwhile may have answered for two spans.
    return { ...batchOf(this.#changes, this.#after, this.#upTo, this.#upTo === this.#reader.version), large };
  }

  #take({ changes, upTo }: kvrpcpb.ReadChangesResponse): void {
    this.#endAt(upTo);
    for (const change of changes) {
      this.#changes.push(change);
      this.#bytes += sizeOf(change);
    }
    if (this.#bytes <= maxRoundBytes) return;
    let bytes = 0;
    const middle = this.#changes.sort(byVersion).find((change) => {
      bytes += sizeOf(change);
      return bytes > maxRoundBytes / 2;
    }) as kvrpcpb.EntryChange;
    this.#endAt(middle.commitTs);
    this.#dropUnwanted();
    if (this.#bytes <= 0.75 * maxRoundBytes) return;
    this.#large = new Map();
    this.#dropUnwanted();
  }

  #endAt(upTo: bigint): void {
    if (upTo >= this.#upTo) return;
    this.#upTo = upTo;
    this.#large = undefined;
  }

  /** Drops the changes beyond `#upTo`, and keeps only a note of those of large commits. */
  #dropUnwanted(): void {
    const large = this.#large;
    const upTo = this.#upTo;
    for (const change of this.#changes) if (large !== undefined && change.commitTs === upTo) noteLarge(large, change);
    const last = large === undefined ? upTo : upTo - 1n;
    this.#changes = this.#changes.filter(({ commitTs }) => commitTs <= last);
    this.#bytes = this.#changes.reduce((sum, change) => sum + sizeOf(change), 0);
  }
}

function noteLarge(large: Map<bigint, LargeCommit>, { commitTs, key, startTs }: kvrpcpb.EntryChange): void {
  // A key may be a view of its whole page.
  const commit = large.get(startTs);
  if (commit === undefined)
    large.set(startTs, { commitTs, startTs, firstKey: Buffer.from(key), lastKey: Buffer.from(key) });
  else if (compareKeys(key, commit.firstKey) < 0) commit.firstKey = Buffer.from(key);
  else if (compareKeys(key, commit.lastKey) > 0) commit.lastKey = Buffer.from(key);
}

/** Sorts changes into a batch, and keeps one of each. */
export function batchOf(found: kvrpcpb.EntryChange[], after: bigint, upTo: bigint, isWhole: boolean): ChangeBatch {
  const changes = found
    .sort(byVersion)
    .filter((change, at, all) => at === 0 || byVersion(all[at - 1] as kvrpcpb.EntryChange, change) !== 0)
    .map(fetchedOf);
  const bytes = changes.reduce((sum, { change }) => sum + sizeOf(change), 0);
  return { after, upTo, changes, large: [], bytes, isWhole };
}

/** A change of which no watcher has computed anything yet. */
export function fetchedOf(change: kvrpcpb.EntryChange): FetchedChange {
  return { change, version: undefined, content: undefined, textKey: undefined, cursor: undefined };
}

/** Cuts ranges at the bounds of their regions, as far as the client knows them. */
async function spansOf(
  { requests }: ClientDependencies,
  ranges: readonly StoredRange[],
  signal: AbortSignal,
): Promise<Span[]> {
  const spans: Span[] = [];
  for (const { from: first, range, to: end } of ranges.map(spanOfRange)) {
    for (let from = first; compareKeys(from, end) < 0;) {
      const region = await requests.regionOf(from, signal);
      const behind = region && keyBehind(region);
      const to = behind !== undefined && compareKeys(behind, end) < 0 ? behind : end;
      spans.push({ range, from, to });
      from = to;
    }
  }
  return spans;
}

/** The memory that a change takes in a client. */
export function sizeOf({ key, previous, value }: kvrpcpb.EntryChange): number {
  return changeBytes + key.length + value.length + (previous?.length ?? 0);
}

function byVersion(left: kvrpcpb.EntryChange, right: kvrpcpb.EntryChange): number {
  if (left.commitTs !== right.commitTs) return left.commitTs < right.commitTs ? -1 : 1;
  if (left.startTs !== right.startTs) return left.startTs < right.startTs ? -1 : 1;
  return compareKeys(left.key, right.key);
}
