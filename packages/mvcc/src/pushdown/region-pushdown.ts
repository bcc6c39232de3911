// A pushdown scan reads a range, or a batch of keys, of which only the matching pairs or their totals are answered. It passes the same
// region check, waits for the same writes, and commits the same expiries. A long one is read by a worker, from a snapshot that the worker
// takes later.
//
// That snapshot shows the same at the scan's timestamp if, when the worker has finished, the store leads the region in the same term and
// epoch, and the safe point has not passed the timestamp. Otherwise the worker's result is dropped.
import { errorpb, kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import { TimeSlice } from '@flotilla/runtime';
import { LoadAdvice } from '../columns/load-advice.ts';
import type { SnapshotReads } from '../reads/snapshot-reads.ts';
import { type Scanned, scanHere, type ViewScan } from '../reads/view-scan.ts';
import { contextOf, type RegionSteps } from '../region-steps.ts';
import { snapshotRefusal } from '../steps/read.ts';
import { type CachedScanHelp, scanWithCache } from './cached-scan.ts';
import { PacedSelection } from './paced-selection.ts';
import type { PushdownTask } from './pushdown-task.ts';
import type { PushdownWorker } from './pushdown-worker.ts';
import {
  type RangeWork,
  type RowResults,
  refusalFor,
  responseOf,
  scanWithPushdown,
  selectionOf,
  type WorkResults,
} from './row-work.ts';

const noBytes = new Uint8Array(0);
/** What one request reads on a worker thread. The scan of a caller who has gone ends within these limits. */
const threadLimits = { keysPerScan: 65_536, scanMs: 100 };
/** The store's own thread decodes a page of records in one turn. */
const maxPageBytesHere = 96 * 1024;

/** The client asks again after this refusal, and the request is then read on the store's own thread, unless the worker is well. */
const notReadByWorker = errorpb.Error.create({
  message: 'the worker has not read the range',
  serverIsBusy: errorpb.ServerIsBusy.create({ reason: 'pass not read' }),
});

/** Answers the pushdown scans of a store's regions. */
export class RegionPushdown {
  readonly #steps: RegionSteps;
  readonly #reads: SnapshotReads;
  readonly #worker: PushdownWorker | undefined;
  readonly #advice: LoadAdvice;

  constructor(steps: RegionSteps, reads: SnapshotReads, worker: PushdownWorker | undefined) {
    this.#steps = steps;
    this.#reads = reads;
    this.#worker = worker;
    this.#advice = new LoadAdvice(steps.runtime.clock);
  }

  async scan(request: kvrpcpb.PassRequest): Promise<kvrpcpb.PassResponse> {
    const scanned = await (request.keys.length > 0 ? this.#scanKeys(request) : this.#scanRange(request));
    const {
      cached,
      examined,
      middleKey = noBytes,
      packed: packedPairs = noBytes,
      refusal = '',
      regionError,
      resumeKey,
      totals = noBytes,
    } = scanned;
    const errors = scanned.pairs.flatMap(({ error }) => error ?? []);
    return kvrpcpb.PassResponse.create({
      regionError,
      errors,
      packedPairs,
      totals,
      resumeKey,
      middleKey,
      refusal,
      examined,
      cached,
    });
  }

  async close(): Promise<void> {
    await this.#worker?.close();
  }

  async #scanRange(request: kvrpcpb.PassRequest): Promise<Scanned<RowResults>> {
    const { clock } = this.#steps.runtime;
    const { isLong, keysOnly, limit, returnsExpiring, totals, wantsMiddle, where } = request;
    const order = { returnsExpiring, totals, wantsMiddle, where };
    const scan = kvrpcpb.ScanRequest.create({
      ...request,
      limit: Math.max(1, limit),
      keysOnly: keysOnly || (totals.length > 0 && !returnsExpiring),
      mayStop: true,
    });
    const mostRows = request.isUnchecked === true ? Number.POSITIVE_INFINITY : threadLimits.keysPerScan;
    const scanBy = (read: CachedScanHelp['read']) =>
      this.#reads.scanBy(scan, (one) => scanWithCache(one, { order, mostRows, advice: this.#advice, read }));
    const worker = this.#worker;
    if (isLong && worker?.isUsable === true) {
      const untilMs = clock.monotonicMs() + (request.context?.maxExecutionDurationMs || Number.POSITIVE_INFINITY);
      const isWanted = (): boolean => clock.monotonicMs() < untilMs;
      const scanned = await scanBy((one, work) => scanOnWorker(one, work, worker, isWanted));
      if (scanned.regionError !== notReadByWorker || !isWanted()) return scanned;
    }
    return scanBy(scanOnOwnThread);
  }

  async #scanKeys(request: kvrpcpb.PassRequest): Promise<Scanned<RowResults>> {
    const { isOfPast, keys, keysOnly, passLocks, pastLeadMs, version, waitMs } = request;
    const gets = keys.map((key) =>
      kvrpcpb.GetRequest.create({ key, version, passLocks, isOfPast, pastLeadMs, waitMs }),
    );
    const batch = kvrpcpb.BatchReadRequest.create({ context: contextOf(request), gets });
    const { regionError, regions } = await this.#reads.batch(batch);
    if (regionError !== undefined) return kvrpcpb.ScanResponse.create({ regionError });
    const answers = regions[0]?.gets ?? [];
    try {
      const slice = new TimeSlice(this.#steps.runtime, this.#steps.limits.cachedSliceMs);
      const selection = new PacedSelection(selectionOf(request), slice);
      const pairs: kvrpcpb.KvPair[] = [];
      for (const [at, { commitTs, error, notFound, startTs, value }] of answers.entries()) {
        const key = keys[at] as Uint8Array;
        if (error === undefined) {
          if (notFound) continue;
          const preparing = selection.prepare(key, value);
          if (preparing !== undefined) await preparing;
          if (!selection.takes(key, value)) continue;
        }
        pairs.push(kvrpcpb.KvPair.create({ key, error, value: keysOnly ? noBytes : value, commitTs, startTs }));
      }
      return await responseOf(
        selection,
        pairs,
        answers.length < keys.length ? (keys[answers.length - 1] as Uint8Array) : noBytes,
      );
    } catch (error) {
      return refusalFor(error);
    }
  }
}

function scanOnOwnThread(scan: ViewScan, work: RangeWork): Promise<Scanned<WorkResults>> {
  const decodes = 'sources' in work || work.where.length > 0 || work.totals.length > 0;
  const limits = decodes
    ? { ...scan.limits, pageBytes: Math.min(scan.limits.pageBytes, maxPageBytesHere) }
    : scan.limits;
  const slice = new TimeSlice(scan.steps.runtime, limits.cachedSliceMs);
  return scanHere({ ...scan, limits }, (...walk) => scanWithPushdown(...walk, work, slice));
}

async function scanOnWorker(
  scan: ViewScan,
  order: RangeWork,
  worker: PushdownWorker,
  isWanted: () => boolean,
): Promise<Scanned<WorkResults>> {
  const { context, expired, request, steps, view } = scan;
  const { create } = kvrpcpb.ScanResponse;
  const memory = steps.knowledge.memory(view);
  const recorder = memory.tombstones.record();
  try {
    const result = await worker.run(taskOf(scan, order, worker.isOnThread), isWanted);
    const after = steps.withSafePoint(steps.storage.view(context));
    if (after.type === 'refused') return create({ regionError: after.error });
    // A leader has one memory for each term and epoch.
    if (result === undefined || steps.knowledge.memory(after.value) !== memory)
      return create({ regionError: notReadByWorker });
    const error = snapshotRefusal(request.version, steps.knowledge.safePoint(after.value));
    if (error !== undefined) return create({ pairs: [kvrpcpb.KvPair.create({ error })] });
    after.value.meter?.notePassed?.(result.bytes, result.keys);
    for (const run of result.runs) recorder.add(run);
    for (const key of result.expired) expired.push(key);
    return result.response;
  } finally {
    recorder.end();
  }
}

function taskOf(
  { expiredUpToMs, limits, request, steps, view }: ViewScan,
  order: RangeWork,
  isOnThread: boolean,
): PushdownTask {
  const { locked, tombstones } = steps.knowledge.memory(view);
  const [from, to] = [keyText(request.startKey), keyText(request.endKey)];
  // A message takes along the whole buffer in which some bytes lie.
  const own = (bytes: Uint8Array): Uint8Array => new Uint8Array(bytes);
  return {
    region: { startKey: own(view.startKey), endKey: own(view.endKey) },
    request: { ...request, context: undefined, startKey: own(request.startKey), endKey: own(request.endKey) },
    order: 'sources' in order ? order : { ...order, totals: own(order.totals), where: own(order.where) },
    limits: isOnThread ? { ...limits, ...threadLimits } : limits,
    mostExpired: limits.keysPerScan,
    expiredUpToMs,
    runs: tombstones.within(from, to),
    locked: locked.names()?.filter((name) => from <= name && name < to),
  };
}
