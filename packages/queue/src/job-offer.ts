// An idle worker that hears of a single new job takes it without a read. Its round assumes that the job's record is as the watch has
// brought it, and that the worker has no lease; the commit checks both. The job's commit timestamp is that round's "now".
import { parseVersion } from '@flotilla/collection';
import { type DueRecord, isSoundDue } from './job-bundles.ts';
import { QueueClock } from './queue-clock.ts';
import { limits } from './queue-limits.ts';
import { carriesValue, dueMsAt, type JobState, parseRecord, prefixOf } from './queue-records.ts';

/** A job as the watch has brought it. */
export interface JobOffer {
  readonly record: DueRecord;
  readonly text: string;
  readonly version: string;
  readonly commit: bigint;
}

/** A timestamp, and a local time from before it was given out. */
export interface ClockReading {
  readonly timestamp: bigint;
  readonly localMs: number;
}

/** `undefined` unless the put is that of a single job that is due and carries its value. */
export function offerOf(put: {
  readonly key: string;
  readonly value: string;
  readonly version: string;
}): JobOffer | undefined {
  const { key, value: text, version } = put;
  const place = key.slice(prefixOf.due.length);
  const { commit } = parseVersion('version', version);
  try {
    const content = parseRecord<JobState>(key, text, (one) => isSoundDue({ place, content: one }));
    const isReady = !('jobs' in content) && carriesValue(content) && dueMsAt(place) <= QueueClock.msOf(commit);
    return isReady ? { record: { place, content }, text, version, commit } : undefined;
  } catch {
    // The round that reads the record reports it.
    return undefined;
  }
}

/**
 * A local time from before the offer's timestamp, from which on the lease counts; `undefined` if that is not known well enough, or would
 * leave the lease too little time. The database's time runs no faster than local time, so it needed at least as long to get there.
 */
export function localMsBefore(
  { commit }: JobOffer,
  reading: ClockReading,
  nowMs: number,
  leaseMs: number,
): number | undefined {
  if (nowMs - reading.localMs > leaseMs * limits.maxClockReadingLeases) return undefined;
  const localMs = Math.min(nowMs, reading.localMs + QueueClock.msOf(commit) - QueueClock.msOf(reading.timestamp));
  return nowMs - localMs <= leaseMs * limits.slowRoundShare ? localMs : undefined;
}
