// A short scan reads the pages of the row cache, in one turn and without the database. It answers only what needs no wait and no write. A lock
// in the way, an expired entry, a long value, or many deleted keys or newer versions leave the whole scan to `scanHere`.
import { kvrpcpb } from '@flotilla/protocol';
import { isReservedRange, keyOfText, keyText } from '@flotilla/region';
import { endOfNames, type NameRange } from '../commits/earliest-changes.ts';
import { bytesOfPair } from '../key-error.ts';
import type { LeaderMemory } from '../memory/region-knowledge.ts';
import { versionInHead } from '../records/head-record.ts';
import type { Version } from '../records/write-record.ts';
import type { RequestScope } from '../request-scope.ts';
import { type HeadText, RowPage } from '../rows/row-page.ts';
import { reservedFrom, reservedTo } from '../steps/live-walk.ts';
import { isBlocking, snapshotRefusal } from '../steps/read.ts';
import { pairOf } from '../steps/scan.ts';
import type { MissingRows } from './page-load.ts';
import { isExpiredBy, type ViewScan } from './view-scan.ts';

/** A scan's response, the rows that it lacks, or `undefined` if the row cache cannot answer it. */
export type RowScanOutcome = kvrpcpb.ScanResponse | MissingRows | undefined;

/** As an outcome, and `onward` while the scan goes on. */
type Progress = RowScanOutcome | 'onward';

const noBytes = new Uint8Array(0);
const { create } = kvrpcpb.ScanResponse;

/** Whether an outcome is the scan's response. */
export function isAnswer(outcome: RowScanOutcome): outcome is kvrpcpb.ScanResponse {
  return outcome !== undefined && 'pairs' in outcome;
}

/** Scans the cached rows of a view's region. The response is the one that the records would give. */
export function scanRows(scan: ViewScan): RowScanOutcome {
  const { limits, request, steps, view } = scan;
  if (request.limit === 0 || request.limit > limits.rowsPerScan) return undefined;
  const scope = steps.scopeOf(view);
  if (snapshotRefusal(request.version, scope.safePoint) !== undefined) return undefined;
  const walk = new RowWalk(scan, scope, steps.knowledge.memory(view));
  let progress: Progress = 'onward';
  for (const range of rangesOf(request)) if (progress === 'onward') progress = walk.pass(range);
  const outcome = progress === 'onward' ? create({ pairs: walk.pairs, isLast: true }) : progress;
  if (isAnswer(outcome)) steps.hits.rowScans += 1;
  return outcome;
}

/** The ranges of a scan in its order. A scan of other keys jumps over those of collections. */
function rangesOf({ endKey, reverse, startKey }: kvrpcpb.ScanRequest): NameRange[] {
  const from = keyText(startKey);
  const to = keyText(endKey) || endOfNames;
  if (to <= reservedFrom || from >= reservedTo || isReservedRange(startKey, endKey)) return [{ from, to }];
  const below = { from, to: reservedFrom };
  const above = { from: reservedTo, to };
  return reverse ? [above, below] : [below, above];
}

/** One scan on its way through the pages. It changes nothing in them. */
class RowWalk {
  readonly pairs: kvrpcpb.KvPair[] = [];
  readonly #scan: ViewScan;
  readonly #scope: RequestScope;
  readonly #memory: LeaderMemory;
  #bytes = 0;
  /** The deleted keys that were passed, and the records that were read from the database. */
  #detours = 0;

  constructor(scan: ViewScan, scope: RequestScope, memory: LeaderMemory) {
    this.#scan = scan;
    this.#scope = scope;
    this.#memory = memory;
  }

  pass(range: NameRange): Progress {
    const { reverse, version } = this.#scan.request;
    const { rows, tombstones } = this.#memory;
    for (let { from, to } = range; ;) {
      if (reverse) to = tombstones.skip(to, version, true);
      else from = tombstones.skip(from, version, false);
      if (from >= to) return 'onward';
      const page = rows.pageAt(reverse ? to : from, reverse);
      if (!(page instanceof RowPage)) return this.#missing({ from, to }, page);
      page.isUsed = true;
      const [first, end] = [page.positionOf(from), page.positionOf(to)];
      for (let passed = 0; passed < end - first; passed += 1) {
        const at = reverse ? end - 1 - passed : first + passed;
        const progress = this.#take(page.names[at] as string, page.heads[at]);
        if (progress !== 'onward') return progress;
      }
      if (reverse) to = page.from;
      else from = page.to;
    }
  }

  /**
   * The part of a gap between pages that is to be loaded for the rest of a range. A scan that has run off the end of a page reads ahead of its
   * range, since later scans will probably go on there. No load goes into a long run of deleted keys.
   */
  #missing(rest: NameRange, gap: NameRange): MissingRows {
    const { limits, request } = this.#scan;
    const wanted = request.limit - this.pairs.length + this.#detours + 1;
    const isAfterPage = request.reverse ? rest.to === gap.to : rest.from === gap.from;
    let from = (request.reverse && isAfterPage) || gap.from > rest.from ? gap.from : rest.from;
    let to = (!request.reverse && isAfterPage) || gap.to < rest.to ? gap.to : rest.to;
    for (const run of this.#memory.tombstones.within(from, to)) {
      if (run.keys < limits.minKeysPerSavedRange) continue;
      if (request.reverse && from < run.to && run.to < to) from = run.to;
      if (!request.reverse && from < run.from && run.from < to) to = run.from;
    }
    return { from, to, wanted };
  }

  #take(name: string, head: HeadText): Progress {
    const { expiredUpToMs, limits, request } = this.#scan;
    const key = keyOfText(name);
    const newest = head === undefined || this.#scope.mayBeLocked(name) ? undefined : versionInHead(keyOfText(head));
    const found = newest !== undefined && newest.at <= request.version ? newest : this.#read(key, name);
    if (found === 'left') return undefined;
    if (found?.write.kind !== 'put') return this.#takesDetour() ? 'onward' : undefined;
    const { value } = found.write;
    if (value === undefined || isExpiredBy(key, value, expiredUpToMs)) return undefined;
    const pair = pairOf(key, request.keysOnly ? noBytes : value, found);
    this.pairs.push(pair);
    this.#bytes += bytesOfPair(pair);
    if (this.pairs.length >= request.limit) return create({ pairs: this.pairs });
    return this.#bytes >= limits.bytesPerScan ? create({ pairs: this.pairs, isCut: true }) : 'onward';
  }

  /** Reads a key that may be locked, or whose head does not have the scan's version. */
  #read(key: Uint8Array, name: string): Version | undefined | 'left' {
    const { request } = this.#scan;
    const records = this.#scope.records(key, name);
    if (!this.#takesDetour() || (records.lock !== undefined && isBlocking(records.lock, key, request))) return 'left';
    for (const _ of records.versionsAfter(request.version)) if (!this.#takesDetour()) return 'left';
    return records.newestDataUpTo(request.version);
  }

  #takesDetour(): boolean {
    this.#detours += 1;
    return this.#detours <= this.#scan.limits.detoursPerScan;
  }
}
