import { kvrpcpb } from '@flotilla/protocol';
import { entriesPrefix, isReservedKey, keyText, prefixEnd, successorOf } from '@flotilla/region';
import type { TimerHandle } from '@flotilla/runtime';
import { maxTimestamp, userKeyOf } from '@flotilla/txn-format';
import type { TombstoneRun } from './memory/tombstone-runs.ts';
import type { SnapshotReads } from './reads/snapshot-reads.ts';
import { decodeHead } from './records/head-record.ts';
import { kindOf } from './records/write-record.ts';
import type { RegionSteps } from './region-steps.ts';
import type { RegionView } from './region-storage.ts';

interface Deletions {
  context: kvrpcpb.Context;
  count: number;
  /** Those of them that came in the pages of a `clear`. */
  inPages: number;
  lowest: string;
  highest: string;
  timer: TimerHandle | undefined;
}

type ScannedRange = Pick<TombstoneRun, 'from' | 'to'>;

/** A background scan waits until deletions have paused for this long, since one beside writes slows both. */
const quietMs = 250;
/** Deletions that do not pause are scanned all the same, once they are this many times as many as a background scan needs. */
const overdueFactor = 8;
/** A larger step is taken for a page of a `clear`, which will end. A scan beside it would take a fifth of its time. */
const maxLoneDeletions = 256;
/** On a busy store, pages follow each other slowly. */
const quietAfterPagesMs = 1_000;

/**
 * After many deletions in a region, scans from the lowest deleted key to the first live one. The leader so learns the run of deleted keys
 * before a caller has to pass it.
 */
export class BackgroundScans {
  readonly #reads: SnapshotReads;
  readonly #steps: RegionSteps;
  readonly #regions = new Map<number, Deletions>();
  /** By region, where the latest background scan of its deletions was to end. */
  readonly #ends = new Map<number, string>();
  #isClosed = false;

  constructor(reads: SnapshotReads, steps: RegionSteps) {
    this.#reads = reads;
    this.#steps = steps;
  }

  note(context: kvrpcpb.Context, names: readonly string[]): void {
    const first = names[0] as string;
    const seen = this.#regions.getOrInsertComputed(context.regionId, () => ({
      context,
      count: 0,
      inPages: 0,
      lowest: first,
      highest: first,
      timer: undefined,
    }));
    seen.context = context;
    seen.count += names.length;
    if (names.length > maxLoneDeletions) seen.inPages += names.length;
    for (const name of names) {
      if (name < seen.lowest) seen.lowest = name;
      if (name > seen.highest) seen.highest = name;
    }
    if (seen.count < this.#steps.limits.deletionsPerSurvey || this.#isClosed) return;
    seen.timer?.cancel();
    const begin = (): void => {
      this.#regions.delete(context.regionId);
      const from = seen.lowest;
      const to = `${seen.highest}\0`;
      const end = this.#ends.get(context.regionId) ?? from;
      this.#ends.set(context.regionId, to);
      // Deletions in key order become one run only if a background scan passes the gap behind the one before. Few runs are saved.
      this.#begin(context, [...(end < from ? [{ from: end, to }] : []), { from, to }]);
    };
    if (seen.count - seen.inPages >= overdueFactor * this.#steps.limits.deletionsPerSurvey) begin();
    else seen.timer = this.#steps.runtime.timers.after(seen.inPages > 0 ? quietAfterPagesMs : quietMs, begin);
  }

  /** Learns the runs again that a split or a merge has made void: those that the region had saved, and one that it begins in. */
  resume(context: kvrpcpb.Context): void {
    if (this.#steps.limits.deletionsPerSurvey === Number.POSITIVE_INFINITY) return;
    const view = this.#steps.storage.view(context);
    if (view.type === 'refused') return;
    try {
      const { formerRuns } = this.#steps.knowledge.memory(view.value).savedTombstones;
      if (formerRuns === undefined) return;
      const first = userKeyOf(view.value.startKey);
      const isDeleted = first !== undefined && isReservedKey(first) && !hasValue(view.value);
      this.#begin(context, [
        ...(isDeleted ? [{ from: keyText(first), to: keyText(prefixEnd(entriesPrefix)) }] : []),
        ...formerRuns,
      ]);
    } catch (error) {
      this.#noteFailure(error);
    }
  }

  forget(regionId: number): void {
    this.#regions.get(regionId)?.timer?.cancel();
    this.#regions.delete(regionId);
    this.#ends.delete(regionId);
  }

  close(): void {
    this.#isClosed = true;
    for (const { timer } of this.#regions.values()) timer?.cancel();
  }

  #begin(context: kvrpcpb.Context, ranges: readonly ScannedRange[]): void {
    const scanAll = async (): Promise<void> => {
      for (const range of ranges) await this.#scan(context, range);
    };
    scanAll().catch((error: unknown) => this.#noteFailure(error));
  }

  #noteFailure(error: unknown): void {
    this.#steps.runtime.logger.debug('deleted keys were not scanned', { error });
  }

  async #scan(context: kvrpcpb.Context, { from, to }: ScannedRange): Promise<void> {
    let startKey: Uint8Array = Buffer.from(from, 'latin1');
    const endKey = Buffer.from(to, 'latin1');
    if (isReservedKey(startKey) !== isReservedKey(endKey)) return;
    this.#steps.hits.deletionSurveys += 1;
    while (!this.#isClosed) {
      const scan = { context, startKey, endKey, limit: 1, version: maxTimestamp, keysOnly: true, mayStop: true };
      const { resumeKey } = await this.#reads.scan(kvrpcpb.ScanRequest.create(scan), true);
      if (resumeKey.length === 0) return;
      startKey = successorOf(resumeKey);
    }
  }
}

/** Whether the key at which a region begins has a put in its head. */
function hasValue(view: RegionView): boolean {
  const { write } = decodeHead(view.get('write', view.startKey));
  return write !== undefined && kindOf(write) === 'put';
}
