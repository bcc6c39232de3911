// A long pushdown scan as its worker sees it. The worker reads the database as it is when the task's turn comes, and knows nothing of raft.
import { dataRanges, type Engine } from '@flotilla/engine';
import type { kvrpcpb } from '@flotilla/protocol';
import { type KeyRange, keyText } from '@flotilla/region';
import type { Clock, TimeSlice } from '@flotilla/runtime';
import type { TransactionLimits } from '../limits.ts';
import { type TombstoneRun, TombstoneRuns } from '../memory/tombstone-runs.ts';
import { isExpiredBy, type Scanned } from '../reads/view-scan.ts';
import { recordsOf } from '../records/engine-records.ts';
import { rangeWithin } from '../records/key-walk.ts';
import type { ScanHelp } from '../steps/scan.ts';
import { createShortcutHits } from '../transaction-stats.ts';
import { type RangeWork, scanWithPushdown, type WorkResults } from './row-work.ts';

/** A pushdown scan, with what the leader remembered when it gave the task. Plain data. */
export interface PushdownTask {
  readonly region: KeyRange;
  readonly request: kvrpcpb.ScanRequest;
  readonly order: RangeWork;
  readonly limits: TransactionLimits;
  readonly mostExpired: number;
  readonly expiredUpToMs: number;
  readonly runs: readonly TombstoneRun[];
  /** The names of the keys that might be locked; `undefined` for all. A later lock commits after the pushdown scan's timestamp. */
  readonly locked: readonly string[] | undefined;
}

/** The response, and what the leader has to take in. */
export interface PushdownResult {
  readonly response: Scanned<WorkResults>;
  readonly expired: readonly Uint8Array[];
  readonly runs: readonly TombstoneRun[];
  /** The live keys that were passed, and their bytes. */
  readonly keys: number;
  readonly bytes: number;
}

/** Runs a task on a snapshot of its own. A worker in line has a `slice`. */
export async function runPushdownTask(
  engine: Engine,
  task: PushdownTask,
  clock: Clock,
  slice?: TimeSlice,
): Promise<PushdownResult> {
  const { expiredUpToMs, limits, mostExpired, order, region, request } = task;
  const found = { expired: [] as Uint8Array[], runs: [] as TombstoneRun[], keys: 0, bytes: 0 };
  const locked = task.locked && new Set(task.locked);
  const help: ScanHelp = {
    ...{ clock, limits, mostExpired },
    tombstones: new TombstoneRuns(limits, createShortcutHits(), task.runs),
    recorder: { minKeys: limits.minKeysPerDeadRange, add: (run) => void found.runs.push(run), end: () => {} },
    mayBeLocked: locked && ((key) => locked.size > 0 && locked.has(keyText(key))),
    isExpired(key, value) {
      found.keys += 1;
      found.bytes += key.length + value.length;
      return isExpiredBy(key, value, expiredUpToMs) && found.expired.push(key) > 0;
    },
  };
  const { end, start } = rangeWithin(region, request.startKey, request.endKey);
  const snapshot = recordsOf(engine.snapshot(dataRanges(start, end)), region);
  try {
    const response = await scanWithPushdown(snapshot, request, help, order, slice);
    return { ...found, response };
  } finally {
    await snapshot.close();
  }
}
