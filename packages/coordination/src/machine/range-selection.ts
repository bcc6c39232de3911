import { etcdserverpb } from '@flotilla/protocol';
import { type KeyHistory, textRangeOf, type Version } from './key-index.ts';
import type { MvccStore } from './mvcc-store.ts';
import { sortInSteps } from './sort-in-steps.ts';
import { StepMeter, type Steps, weights } from './steps.ts';

/** One key of a range, at the revision that is read. */
export interface FoundKey {
  readonly history: KeyHistory;
  readonly version: Version;
}

/** The answer to a range request, without the records. */
export interface RangeSelection {
  readonly found: readonly FoundKey[];
  readonly more: boolean;
  readonly count: number;
}

/** A part of a range, for whoever reads a large one in pages. */
export interface RangePage {
  /** A selection in key order ends with the key by which its weight reaches this. */
  readonly maxBytes: number;
  /** Leaves the keys that follow uncounted. */
  readonly withoutCount: boolean;
}

const wholeRange: RangePage = { maxBytes: Number.POSITIVE_INFINITY, withoutCount: false };

const { RangeRequestSortOrder: SortOrder, RangeRequestSortTarget: SortTarget } = etcdserverpb;

/** The work of putting a key into an answer, in bytes; never less than the key takes there. */
export function weightOf({ history, version }: FoundKey, keysOnly: boolean): number {
  return keysOnly ? history.key.length + weights.encoding : version.bytes + weights.lookUp;
}

/**
 * Finds the keys that answer a checked request; one that names no revision reads `latest`. The store may change between two steps, but
 * must not be compacted beyond the revision that is read.
 */
export function* selectRange(
  store: MvccStore,
  request: etcdserverpb.RangeRequest,
  latest: number,
  page: RangePage = wholeRange,
): Steps<RangeSelection> {
  const { start, end } = textRangeOf(request.key, request.rangeEnd);
  const at = request.revision <= 0n ? latest : Number(request.revision);
  // The index can count only the keys that are there now.
  const known = at === latest && latest >= store.indexedRevision ? store.index.countLive({ start, end }) : undefined;
  if (request.countOnly && known !== undefined) return { found: [], more: false, count: known };
  const isInKeyOrder = !isSorted(request);
  const hasFilter = isFiltered(request);
  const limit = limitOf(request);
  const found: FoundKey[] = [];
  let weight = 0;
  let count = 0;
  let more = false;
  const visit = (history: KeyHistory): boolean => {
    const version = history.at(at);
    if (version === undefined || version.version === 0) return true;
    count += 1;
    if (more || request.countOnly || (hasFilter && !passes(version, request))) return true;
    more = isInKeyOrder && (found.length >= limit || weight >= page.maxBytes);
    if (more) return known === undefined && !page.withoutCount;
    const key = { history, version };
    found.push(key);
    weight += weightOf(key, request.keysOnly);
    return true;
  };
  yield* store.index.walk({ start, end }, visit);
  if (isInKeyOrder) return { found, more, count: known ?? count };
  const sorted = yield* sortFound(store, found, request);
  return { found: sorted.slice(0, limit), more: sorted.length > limit, count };
}

function limitOf(request: etcdserverpb.RangeRequest): number {
  return request.limit > 0n ? Number(request.limit) : Number.POSITIVE_INFINITY;
}

/** In any order but that of the keys. */
function isSorted({ sortOrder, sortTarget }: etcdserverpb.RangeRequest): boolean {
  return sortTarget !== SortTarget.KEY || sortOrder === SortOrder.DESCEND;
}

function isFiltered(request: etcdserverpb.RangeRequest): boolean {
  return (
    request.minModRevision !== 0n ||
    request.maxModRevision !== 0n ||
    request.minCreateRevision !== 0n ||
    request.maxCreateRevision !== 0n
  );
}

function passes(version: Version, request: etcdserverpb.RangeRequest): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  return (
    (minModRevision === 0n || version.revision >= minModRevision) &&
    (maxModRevision === 0n || version.revision <= maxModRevision) &&
    (minCreateRevision === 0n || version.createRevision >= minCreateRevision) &&
    (maxCreateRevision === 0n || version.createRevision <= maxCreateRevision)
  );
}

/** What is equal stays in key order, whichever way it is sorted. */
function* sortFound(store: MvccStore, found: FoundKey[], request: etcdserverpb.RangeRequest): Steps<FoundKey[]> {
  if (request.sortTarget === SortTarget.KEY) return found.reverse();
  const sign = request.sortOrder === SortOrder.DESCEND ? -1 : 1;
  if (request.sortTarget !== SortTarget.VALUE) {
    const numberOf = sortNumber(request.sortTarget);
    return yield* sortInSteps(found, (left, right) => sign * (numberOf(left.version) - numberOf(right.version)));
  }
  const valued: (FoundKey & { readonly value: Uint8Array })[] = [];
  const meter = new StepMeter();
  for (const key of found) {
    valued.push({ ...key, value: store.keyValueOf(key.version).value });
    if (meter.spend(weightOf(key, false))) yield;
  }
  return yield* sortInSteps(valued, (left, right) => sign * Buffer.compare(left.value, right.value));
}

function sortNumber(target: etcdserverpb.RangeRequestSortTarget): (version: Version) => number {
  if (target === SortTarget.VERSION) return (version) => version.version;
  if (target === SortTarget.CREATE) return (version) => version.createRevision;
  return (version) => version.revision;
}
