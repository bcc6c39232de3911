import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import { runBounded } from '@flotilla/runtime';
import type { ClientDependencies, SnapshotReader } from '@flotilla/txn-client';
import { CallTime } from '@flotilla/txn-client';
import { clusterKeyOf, userKeyOf } from '@flotilla/txn-format';
import type { StoredRange } from '../entries/collection-shape.ts';
import { keyBehind } from '../entries/entry-ranges.ts';

/** The keys that are watched, and what the leaders tell of their changes. */
export interface WatchedRange extends StoredRange {
  readonly withPrevious: boolean;
}

/** A change, with what all its watchers can share. The first watcher that needs a part computes it. */
export interface FetchedChange {
  readonly change: kvrpcpb.EntryChange;
  version: string | undefined;
  /** The user's part of the value. */
  content: Uint8Array | undefined;
  textKey: string | undefined;
}

/** All changes of a range that were committed after `after` and up to `upTo`, in the order of their versions. */
export interface ChangeBatch {
  readonly after: bigint;
  readonly upTo: bigint;
  readonly changes: readonly FetchedChange[];
  readonly bytes: number;
  /** Whether `upTo` was a fresh timestamp when the round began. */
  readonly isWhole: boolean;
}

/** Keys of the cluster that lie in one region, as far as the client knows. */
export interface Span {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
}

/** A round that gathers more than this keeps only the earlier half. */
const maxRoundBytes = 32 * 1024 * 1024;
/** What a change costs beside its key and value. */
const changeBytes = 256;
const regionsAtOnce = 16;

/**
 * Reads the changes of a range from all its regions, up to one timestamp. A round keeps nothing of regions for the next one, so that
 * splits, merges, moves and elections can neither lose nor repeat a change.
 */
export class ChangeRound {
  readonly #deps: ClientDependencies;
  readonly #range: WatchedRange;
  readonly #after: bigint;
  readonly #reader: SnapshotReader;
  readonly #signal: AbortSignal;
  #upTo: bigint;
  #changes: kvrpcpb.EntryChange[] = [];
  #bytes = 0;
  #maxBytes = maxRoundBytes;

  /** The round reaches up to the reader's version. */
  constructor(
    deps: ClientDependencies,
    range: WatchedRange,
    after: bigint,
    reader: SnapshotReader,
    signal: AbortSignal,
  ) {
    this.#deps = deps;
    this.#range = range;
    this.#after = after;
    this.#reader = reader;
    this.#signal = signal;
    this.#upTo = reader.version;
  }

  /** @throws {TransactionError} with code `snapshotExpired` if the history is gone; or what a request failed of. */
  async run(): Promise<ChangeBatch> {
    await runBounded(await spansOf(this.#deps, this.#range, this.#signal), regionsAtOnce, (span) => this.#read(span));
    this.#keepUpTo(this.#upTo);
    // A region that has merged meanwhile may have answered for two spans.
    return batchOf(this.#changes, this.#after, this.#upTo, this.#upTo === this.#reader.version);
  }

  async #read(span: Span): Promise<void> {
    const { requests } = this.#deps;
    let firstAfter = 0n;
    let isResumed = false;
    let time = new CallTime(this.#deps, { signal: this.#signal });
    for (let from: Uint8Array | undefined = span.from; from !== undefined && compareKeys(from, span.to) < 0; ) {
      const { endKey, startKey } = boundsOf({ from, to: span.to }, this.#range);
      const build = (context: kvrpcpb.Context) => {
        const { passLocks } = this.#reader;
        return kvrpcpb.ReadChangesRequest.create({
          startKey,
          endKey,
          context,
          after: this.#after,
          // A region that has to pass over its records does so for later rounds too.
          upTo: isResumed ? this.#upTo : this.#reader.version,
          firstAfter,
          passLocks,
          withPrevious: this.#range.withPrevious,
        });
      };
      const routed: Uint8Array = from;
      // No watcher waits for a round that it has left, and giving a request up would put its store in doubt.
      time.throwIfCancelled();
      const { region, response } = await requests.byClusterKey(
        'watch',
        routed,
        flotillapb.Transactions.kvReadChanges,
        build,
        { ...time.options, signal: undefined },
      );
      if (response.errors.length > 0) {
        await this.#reader.settle(response.errors, time);
        continue;
      }
      this.#take(response);
      time = new CallTime(this.#deps, { signal: this.#signal });
      firstAfter = response.resumeAfter;
      isResumed = response.changes.length > 0 && response.resumeKey.length > 0;
      from = response.resumeKey.length > 0 ? clusterKeyOf(response.resumeKey) : keyBehind(region);
    }
  }

  #take({ changes, upTo }: kvrpcpb.ReadChangesResponse): void {
    if (upTo < this.#upTo) this.#upTo = upTo;
    for (const change of changes) {
      this.#changes.push(change);
      this.#bytes += sizeOf(change);
    }
    if (this.#bytes <= this.#maxBytes) return;
    const middle = this.#changes.sort(byVersion)[(this.#changes.length - 1) >> 1] as kvrpcpb.EntryChange;
    if (middle.commitTs < this.#upTo) this.#upTo = middle.commitTs;
    this.#keepUpTo(this.#upTo);
    // One transaction may be larger than the limit, and stays together.
    this.#maxBytes = Math.max(maxRoundBytes, 1.5 * this.#bytes);
  }

  #keepUpTo(upTo: bigint): void {
    this.#upTo = upTo;
    this.#changes = this.#changes.filter(({ commitTs }) => commitTs <= upTo);
    this.#bytes = this.#changes.reduce((sum, change) => sum + sizeOf(change), 0);
  }
}

/** Sorts changes into a batch, and keeps one of each. */
export function batchOf(found: kvrpcpb.EntryChange[], after: bigint, upTo: bigint, isWhole: boolean): ChangeBatch {
  const changes = found
    .sort(byVersion)
    .filter((change, at, all) => at === 0 || byVersion(all[at - 1] as kvrpcpb.EntryChange, change) !== 0)
    .map((change) => ({ change, version: undefined, content: undefined, textKey: undefined }));
  return { after, upTo, changes, bytes: changes.reduce((sum, { change }) => sum + sizeOf(change), 0), isWhole };
}

/** Cuts a range at the bounds of its regions. */
async function spansOf({ requests }: ClientDependencies, range: StoredRange, signal: AbortSignal): Promise<Span[]> {
  const end = clusterKeyOf(range.end);
  const spans: Span[] = [];
  for (let from = clusterKeyOf(range.start); compareKeys(from, end) < 0; ) {
    const region = await requests.regionOf(from, signal);
    const behind = region && keyBehind(region);
    const to = behind !== undefined && compareKeys(behind, end) < 0 ? behind : end;
    spans.push({ from, to });
    from = to;
  }
  return spans;
}

/** A span as transactional keys. A region's bound need not stand for one; the store reads no further than its region. */
export function boundsOf({ from, to }: Span, range: StoredRange): kvrpcpb.ReadRange {
  return { startKey: userKeyOf(from) ?? range.start, endKey: userKeyOf(to) ?? range.end };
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
