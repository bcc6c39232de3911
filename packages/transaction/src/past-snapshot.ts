import { types } from 'node:util';
import { formatTime, parseTime } from '@flotilla/runtime';
import { type SchedulerClient, timestampCallsOf } from '@flotilla/scheduler-client';
import { type CallTime, type ClientDependencies, SnapshotReader, TransactionError } from '@flotilla/txn-client';
import { earlierOf, physicalOf, timestampOf } from '@flotilla/txn-format';

/** By so much the caller's clock may be ahead of the database's, and its present is still no future. */
const maxClockLeadMs = 1_000;
/** As milliseconds this is a time in 1973, and as seconds one beyond the year 5000. */
const leastUnixMs = 1e11;

/**
 * The reader of the snapshot that `agoMs` or `at` names, or of the present. Only that of `at` sees the entries that have expired since.
 *
 * @throws {TransactionError} with code `invalidArgument` or `snapshotExpired`, as `timestampAt` does.
 */
export async function readerAt(
  options: { readonly agoMs?: number | undefined; readonly at?: unknown },
  deps: ClientDependencies,
  scheduler: SchedulerClient,
  time: CallTime,
): Promise<SnapshotReader> {
  const { agoMs = 0, at } = options;
  if (!Number.isFinite(agoMs) || agoMs < 0) {
    throw new TransactionError('invalidArgument', `agoMs: must be at least 0, got ${String(agoMs)}`);
  }
  if (at === undefined) {
    const now = await time.timestamp(deps.timestamps);
    const version = now - timestampOf(Math.min(Math.round(agoMs), physicalOf(now)), 0);
    return new SnapshotReader(version, deps);
  }
  if (options.agoMs !== undefined) throw new TransactionError('invalidArgument', 'at: cannot be combined with agoMs');
  const wallMs = deps.runtime.clock.wallMs();
  const atMs = timeOfOption(at, wallMs);
  const [now, safePointMs] = await Promise.all([
    time.timestamp(deps.timestamps),
    time.waitFor('the scheduler', () => timestampCallsOf(scheduler).getGcSafePoint()),
  ]);
  return new SnapshotReader(timestampAt(atMs, { now, safePointMs, wallMs }), deps, true);
}

/** The Unix time in milliseconds that the option `at` names. @throws {TransactionError} with code `invalidArgument`. */
function timeOfOption(at: unknown, wallMs: number): number {
  if (typeof at === 'string') {
    try {
      return parseTime(at, wallMs).getTime();
    } catch (cause) {
      throw new TransactionError('invalidArgument', `at: ${(cause as Error).message}`, { cause });
    }
  }
  const isTime = types.isDate(at) || (typeof at === 'number' && at >= leastUnixMs);
  const atMs = isTime ? new Date(at).getTime() : Number.NaN;
  if (!Number.isNaN(atMs)) return atMs;
  const wanted = "a valid Date, Unix time in milliseconds (not seconds), or a text such as '20m'";
  const got = typeof at === 'number' || types.isDate(at) ? String(at) : typeof at;
  throw new TransactionError('invalidArgument', `at: must be ${wanted}, got ${got}`);
}

/** What a time is compared with. */
interface KeptTimes {
  /** A fresh timestamp. */
  readonly now: bigint;
  readonly safePointMs: number;
  /** The caller's clock. */
  readonly wallMs: number;
}

/**
 * The timestamp of a snapshot with all commits up to the end of a millisecond.
 *
 * @throws {TransactionError} with code `invalidArgument` for the future, and `snapshotExpired` for a time whose versions may be collected.
 */
function timestampAt(atMs: number, { now, safePointMs, wallMs }: KeptTimes): bigint {
  const nowMs = physicalOf(now);
  if (atMs > Math.max(nowMs, Math.min(wallMs, nowMs + maxClockLeadMs))) {
    const message = `${formatTime(atMs)} lies in the future: the database's time is ${formatTime(nowMs)}`;
    throw new TransactionError('invalidArgument', message);
  }
  if (atMs < safePointMs) {
    const message = `the versions of ${formatTime(atMs)} are no longer kept: the earliest time that can be read is ${formatTime(safePointMs)}`;
    throw new TransactionError('snapshotExpired', message);
  }
  return earlierOf(now, timestampOf(atMs + 1, 0) - 1n);
}
