import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import type { ClientDependencies, SnapshotReader } from '@flotilla/txn-client';
import { CallTime } from '@flotilla/txn-client';
import { clusterKeyOf, userKeyOf } from '@flotilla/txn-format';
import type { StoredRange } from '../entries/collection-shape.ts';
import { keyBehind } from '../entries/entry-ranges.ts';

/** Keys of the cluster that belong to one watched range. */
export interface Span {
  readonly range: StoredRange;
  readonly from: Uint8Array;
  readonly to: Uint8Array;
}

/** Which changes are read: those after a timestamp, and up to the reader's version. */
export interface ChangeQuery {
  readonly after: bigint;
  readonly reader: SnapshotReader;
  readonly withPrevious: boolean;
  readonly signal: AbortSignal;
  /** The latest commit that is still wanted, which may fall while the pages are read. */
  readonly upTo: () => bigint;
}

/**
 * Reads the changes of a span from its regions, by key and then by commit. A page says up to which timestamp it is complete.
 *
 * @throws {TransactionError} with code `snapshotExpired` if the history is gone; or what a request failed of.
 */
export async function* changePages(
  deps: ClientDependencies,
  span: Span,
  { after, reader, signal, upTo, withPrevious }: ChangeQuery,
): AsyncGenerator<kvrpcpb.ReadChangesResponse, void> {
  let firstAfter = 0n;
  let isResumed = false;
  let time = new CallTime(deps, { signal });
  for (let from: Uint8Array | undefined = span.from; from !== undefined && compareKeys(from, span.to) < 0;) {
    const { endKey, startKey } = boundsOf({ ...span, from });
    const build = (context: kvrpcpb.Context) =>
      kvrpcpb.ReadChangesRequest.create({
        startKey,
        endKey,
        context,
        after,
        // A region that has to pass over its records does so for later rounds too.
        upTo: isResumed ? upTo() : reader.version,
        firstAfter,
        passLocks: reader.passLocks,
        withPrevious,
      });
    const routed: Uint8Array = from;
    // No watcher waits for a read that it has left, and giving a request up would put its store in doubt.
    time.throwIfCancelled();
    const { region, response } = await deps.requests.byClusterKey(
      'watch',
      routed,
      flotillapb.Transactions.kvReadChanges,
      build,
      { ...time.options, signal: undefined },
    );
    if (response.errors.length > 0) {
      await reader.settle(response.errors, time);
      continue;
    }
    yield response;
    time = new CallTime(deps, { signal });
    firstAfter = response.resumeAfter;
    isResumed = response.changes.length > 0 && response.resumeKey.length > 0;
    from = response.resumeKey.length > 0 ? clusterKeyOf(response.resumeKey) : keyBehind(region);
  }
}

/** The span of a whole range. */
export function spanOfRange(range: StoredRange): Span {
  return { range, from: clusterKeyOf(range.start), to: clusterKeyOf(range.end) };
}

/** A span as transactional keys. A region's bound need not stand for one; the store reads no further than its region. */
export function boundsOf({ from, range, to }: Span): kvrpcpb.ReadRange {
  return { startKey: userKeyOf(from) ?? range.start, endKey: userKeyOf(to) ?? range.end };
}
