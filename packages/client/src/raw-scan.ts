import { kvrpcpb, type metapb, tinykvpb } from '@flotilla/protocol';
import { keyBefore, successorOf } from '@flotilla/region';
import { copyBytes, nextTurn, type Timers } from '@flotilla/runtime';
import { weightOfRange } from './admission/call-weight.ts';
import type { CallOptions } from './call-deadline.ts';
import type { RawClientConfig } from './config.ts';
import { answerOf, type RegionCaller } from './region-call.ts';
import type { Pair, ScanRange } from './scan-range.ts';

/** The options of a scan beside its range; `timeoutMs` is for each request of it. */
export interface ScanOptions extends CallOptions {
  readonly columnFamily?: string | undefined;
  /** Asks the stores to leave the values out. The pairs then have empty values, unless a store is too old to know the option. */
  readonly keysOnly?: boolean | undefined;
  /** Has the scan refused unless the caller may also write the whole range. */
  readonly forDelete?: boolean | undefined;
}

/** The keys that a scan has yet to pass; an empty `end` is the end of all keys. */
interface Bounds {
  readonly start: Uint8Array;
  readonly end: Uint8Array;
}

/** One answer of a region. The region has no more if the answer says so or is empty; a page may be short because of its bytes. */
interface Page {
  readonly pairs: Pair[];
  /** What is left of the range, in bytes that the reader of the pairs cannot change; `undefined` at the end. */
  readonly rest: Bounds | undefined;
}

/** Asks the region that holds `key` for pairs within the bounds that `boundsIn` gives for that region. */
type AskRegion = (
  key: Uint8Array,
  boundsIn: (region: metapb.Region) => Bounds,
) => Promise<{ readonly response: kvrpcpb.RawScanResponse; readonly region: metapb.Region }>;

/** A caller that has taken this many pages is likely to take the next, which is then fetched while the caller works. */
const pagesOnDemand = 4;

/** Pairs in ascending or descending key order, over all regions, one array for each answer of a region. */
export async function* scanPages(
  caller: RegionCaller,
  config: RawClientConfig,
  range: ScanRange,
  options: ScanOptions,
  timers: Timers,
): AsyncGenerator<Pair[]> {
  const reverse = Boolean(range.reverse);
  let bounds: Bounds | undefined = { start: range.start ?? new Uint8Array(), end: range.end ?? new Uint8Array() };
  let left = range.limit ?? Number.POSITIVE_INFINITY;
  let hasBegun = false;
  const ask: AskRegion = (key, boundsIn) => {
    const limit = Math.min(left, config.scanPagePairs);
    const build = (context: kvrpcpb.Context, region: metapb.Region) => {
      const { start: startKey, end: endKey } = boundsIn(region);
      return kvrpcpb.RawScanRequest.create({
        context,
        startKey,
        endKey,
        limit,
        cf: options.columnFamily ?? '',
        reverse,
        keysOnly: options.keysOnly === true,
        forDelete: options.forDelete === true,
      });
    };
    const weight = weightOfRange(range.limit);
    const request = { name: 'scan', key, isWrite: false, method: tinykvpb.TinyKv.rawScan, weight, build };
    if (hasBegun) return caller.call(request, options);
    hasBegun = true;
    return caller.admitAndCall(answerOf, request, options);
  };
  const fetchNext = (): Promise<Page> | undefined => {
    if (left <= 0 || bounds === undefined || !isBefore(bounds.start, bounds.end)) return undefined;
    return (reverse ? lastPage : firstPage)(ask, bounds);
  };
  for (let next = fetchNext(), taken = 0; next !== undefined; next ??= fetchNext()) {
    const { pairs, rest }: Page = await next;
    bounds = rest;
    left -= pairs.length;
    next = undefined;
    if (pairs.length === 0) continue;
    taken += 1;
    if (taken >= pagesOnDemand) {
      next = fetchNext();
      // The caller may never ask for that page. Its request leaves in the next turn.
      next?.catch(() => {});
      await nextTurn(timers);
    }
    yield pairs;
    if (options.signal?.aborted === true) next = undefined;
  }
}

async function firstPage(ask: AskRegion, { start, end }: Bounds): Promise<Page> {
  const { response, region } = await ask(start, () => ({ start, end }));
  const pairs = [...response.kvs];
  const last = lastKeyOf(response);
  const next = last === undefined ? region.endKey : successorOf(last);
  return { pairs, rest: next.length === 0 ? undefined : { start: next, end } };
}

async function lastPage(ask: AskRegion, { start, end }: Bounds): Promise<Page> {
  for (let key = greaterOf(keyBefore(end), start); ;) {
    const { response, region } = await ask(key, ({ startKey }) => ({ start: greaterOf(startKey, start), end }));
    if (region.endKey.length > 0 && isBefore(region.endKey, end)) {
      // Another region begins between the guessed key and the end.
      key = region.endKey;
      continue;
    }
    const pairs = [...response.kvs];
    const next = lastKeyOf(response) ?? region.startKey;
    return { pairs, rest: next.length === 0 ? undefined : { start, end: copyBytes(next) } };
  }
}

/** The key behind which the region may have more. */
function lastKeyOf({ isLast, kvs }: kvrpcpb.RawScanResponse): Uint8Array | undefined {
  return isLast === true ? undefined : kvs.at(-1)?.key;
}

function greaterOf(one: Uint8Array, other: Uint8Array): Uint8Array {
  return Buffer.compare(one, other) > 0 ? one : other;
}

/** Whether `key` is before an exclusive end, of which empty is the end of all keys. */
function isBefore(key: Uint8Array, end: Uint8Array): boolean {
  return end.length === 0 || Buffer.compare(key, end) < 0;
}
