import { types } from 'node:util';
import {
  type LeadHistory,
  lastTimestampOf,
  leadOf,
  physicalAt,
  physicalPartOf,
  timeOf,
  timeOfPhysical,
  timestampAfter,
  type UnknownTimes,
} from '@flotilla/protocol';
import { asDate, formatTime, parseDuration, parseTime } from '@flotilla/runtime';
import { type SchedulerClient, timestampCallsOf } from '@flotilla/scheduler-client';
import { type CallTime, type ClientDependencies, SnapshotReader, TransactionError } from '@flotilla/txn-client';
import { earlierOf } from '@flotilla/txn-format';

/** By so much the caller's clock may be ahead of the database's, and its present is still no future. */
const maxClockLeadMs = 1_000;
/** As milliseconds this is a time in 1973, and as seconds one beyond the year 5000. */
const leastUnixMs = 1e11;

/**
 * The reader of the snapshot that `agoMs` or `at` names, or of the present. Durations go by the database's clock. Only that of `at` sees the entries that have expired since.
 *
 * @throws {TransactionError} with code `invalidArgument` or `snapshotExpired`, the latter for a time that is collected or not known.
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
  if (at !== undefined && options.agoMs !== undefined) {
    throw new TransactionError('invalidArgument', 'at: cannot be combined with agoMs');
  }
  const wallMs = deps.runtime.clock.wallMs();
  const namedMs = at === undefined ? undefined : timeOfOption(asDate(at), wallMs);
  const now = await time.timestamp(deps.timestamps);
  if (namedMs === undefined && agoMs === 0) return new SnapshotReader(now, deps);
  // After the timestamp, so that the history reaches up to it.
  const [history = [], safePointPhysicalMs] = await time.waitFor('the scheduler', () =>
    Promise.all([
      scheduler.getLeadHistory?.(),
      namedMs === undefined ? 0 : timestampCallsOf(scheduler).getGcSafePoint(),
    ]),
  );
  const nowMs = timeOf(now, history.length === 0 ? 0 : deps.timestamps.leadAt(now));
  if (namedMs === undefined) {
    const physicalMs = knownPhysicalAt(history, Math.max(0, nowMs - Math.round(agoMs)), true);
    return new SnapshotReader(timestampAfter(now, Math.min(0, physicalMs - physicalPartOf(now))), deps);
  }
  const textAgoMs = typeof at === 'string' ? parseDuration(at) : undefined;
  const atMs = textAgoMs === undefined ? namedMs : Math.max(0, Math.floor(nowMs - textAgoMs));
  if (atMs > Math.max(nowMs, Math.min(wallMs, nowMs + maxClockLeadMs))) {
    const message = `${formatTime(atMs)} lies in the future: the database's time is ${formatTime(nowMs)}`;
    throw new TransactionError('invalidArgument', message);
  }
  const physicalMs = knownPhysicalAt(history, atMs, textAgoMs !== undefined);
  if (physicalMs < safePointPhysicalMs) {
    const earliest = formatTime(timeOfPhysical(history, safePointPhysicalMs));
    const message = `the versions of ${formatTime(atMs)} are no longer kept: the earliest time that can be read is ${earliest}`;
    throw new TransactionError('snapshotExpired', message);
  }
  const version = earlierOf(now, lastTimestampOf(physicalMs));
  return new SnapshotReader(version, deps, true, leadOf({ timestamp: version, timeMs: atMs }));
}

/** @throws {TransactionError} with code `snapshotExpired` for a time at which the database's clock was wrong. */
function knownPhysicalAt(history: LeadHistory, atMs: number, isAgo: boolean): number {
  const found = physicalAt(history, atMs, isAgo);
  if (typeof found === 'number') return found;
  throw new TransactionError('snapshotExpired', unknownTimeText(atMs, found));
}

/** Says why no version can be found for a time. */
export function unknownTimeText(atMs: number, { fromMs, toMs }: UnknownTimes): string {
  const span = fromMs < leastUnixMs ? 'before' : `between ${formatTime(fromMs)} and`;
  return `the versions of ${formatTime(atMs)} cannot be told from others, because the database's clock was wrong ${span} ${formatTime(toMs)}`;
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
