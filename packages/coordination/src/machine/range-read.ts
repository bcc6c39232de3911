import { etcdserverpb, type mvccpb } from '@flotilla/protocol';
import { type KeyHistory, textRangeOf, type Version } from './key-index.ts';
import { MachineError } from './machine-error.ts';
import type { MvccStore } from './mvcc-store.ts';

/** One key of a range, at the revision that is read. */
export interface FoundKey {
  readonly history: KeyHistory;
  readonly version: Version;
}

const { RangeRequestSortOrder: SortOrder, RangeRequestSortTarget: SortTarget } = etcdserverpb;

/** A response header with the revision. The server of etcd's API fills in the other fields. */
export function headerOf(revision: number): etcdserverpb.ResponseHeader {
  return { clusterId: 0n, memberId: 0n, revision: BigInt(revision), raftTerm: 0n };
}

/** @throws {MachineError} when the store cannot be read at the revision; 0 and below are the latest. */
export function checkReadRevision(store: MvccStore, asked: bigint): void {
  if (asked <= 0n) return;
  if (asked > BigInt(store.revision)) throw new MachineError('FutureRevision');
  if (asked < BigInt(store.compactRevision)) throw new MachineError('Compacted', { revision: store.compactRevision });
}

/** A part of a range, for whoever reads a large one in pages. */
export interface RangePage {
  /** The answer ends with the key by which it reaches this. */
  readonly maxBytes: number;
  /** Leaves the keys that follow uncounted. */
  readonly withoutCount: boolean;
}

const wholeRange: RangePage = { maxBytes: Number.POSITIVE_INFINITY, withoutCount: false };

/**
 * Answers a checked range request. `revision` is the store's, for the header.
 *
 * @throws {MachineError} as `checkReadRevision` does.
 */
export function readRange(
  store: MvccStore,
  request: etcdserverpb.RangeRequest,
  revision: number,
  page: RangePage = wholeRange,
): etcdserverpb.RangeResponse {
  checkReadRevision(store, request.revision);
  const range = textRangeOf(request.key, request.rangeEnd);
  const isLatest = request.revision <= 0n;
  if (request.countOnly && isLatest) return answerOf(revision, [], false, store.index.countLive(range));
  const at = isLatest ? undefined : Number(request.revision);
  const limit = limitOf(request);
  // In key order and without filters, what is beyond the limit is of no interest, or is only counted.
  const isWhole = isSorted(request) || isFiltered(request);
  const kept = isWhole || request.countOnly ? Number.POSITIVE_INFINITY : limit;
  const found: FoundKey[] = [];
  let count = 0;
  store.index.forEach(range, (history) => {
    const version = at === undefined ? history.last : history.at(at);
    if (version === undefined || version.version === 0) return true;
    count += 1;
    if (!request.countOnly && found.length <= kept) found.push({ history, version });
    return found.length <= kept || !(isLatest || page.withoutCount);
  });
  if (isLatest && !isWhole) count = store.index.countLive(range);
  const left = isFiltered(request) ? found.filter(({ version }) => passes(version, request)) : found;
  if (isSorted(request)) sortFound(store, left, request);
  const kvs = renderAll(store, left.slice(0, limit), request, page.maxBytes);
  return answerOf(revision, kvs, left.length > kvs.length, count);
}

function answerOf(
  revision: number,
  kvs: readonly mvccpb.KeyValue[],
  more: boolean,
  count: number,
): etcdserverpb.RangeResponse {
  return { header: headerOf(revision), kvs, more, count: BigInt(count) };
}

/** The keys as the answer has them, until they take up `maxBytes`. */
function renderAll(
  store: MvccStore,
  found: readonly FoundKey[],
  { keysOnly }: etcdserverpb.RangeRequest,
  maxBytes: number,
): mvccpb.KeyValue[] {
  const kvs: mvccpb.KeyValue[] = [];
  let bytes = 0;
  for (const key of found) {
    const kv = render(store, key, keysOnly);
    kvs.push(kv);
    bytes += kv.key.length + kv.value.length + keyOverheadBytes;
    if (bytes >= maxBytes) break;
  }
  return kvs;
}

/** The most bytes that an answer has for each key, beside key and value. */
const keyOverheadBytes = 64;

function render(store: MvccStore, { history, version }: FoundKey, keysOnly: boolean): mvccpb.KeyValue {
  return keysOnly ? store.bareKeyValueOf(history, version) : store.keyValueOf(version);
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

/** Sorts in place; what is equal stays in key order, whichever way it is sorted. */
function sortFound(store: MvccStore, found: FoundKey[], request: etcdserverpb.RangeRequest): void {
  const sign = request.sortOrder === SortOrder.DESCEND ? -1 : 1;
  if (request.sortTarget === SortTarget.KEY) {
    found.reverse();
  } else if (request.sortTarget === SortTarget.VALUE) {
    const values = new Map(found.map((key) => [key, store.keyValueOf(key.version).value]));
    found.sort((left, right) => sign * Buffer.compare(values.get(left) as Uint8Array, values.get(right) as Uint8Array));
  } else {
    const numberOf = sortNumber(request.sortTarget);
    found.sort((left, right) => sign * (numberOf(left.version) - numberOf(right.version)));
  }
}

function sortNumber(target: etcdserverpb.RangeRequestSortTarget): (version: Version) => number {
  if (target === SortTarget.VERSION) return (version) => version.version;
  if (target === SortTarget.CREATE) return (version) => version.createRevision;
  return (version) => version.revision;
}
