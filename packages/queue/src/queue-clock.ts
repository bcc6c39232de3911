import { parseVersion } from '@flotilla/collection';
import type { Runtime, TimerHandle } from '@flotilla/runtime';
import { physicalPartOf, timestampAfter } from '@flotilla/txn-format';
import { limits } from './queue-limits.ts';

/**
 * The queue's only reader of time. It knows three times, and the wall clock of its process is none of them.
 *
 * The database's time is the physical part of a timestamp. Places, leases and rates are stored in it, and only a transaction's start decides that one
 * has come. The queue relies on the timestamp oracle that this time does not leap ahead of true time at a restart or an election.
 *
 * Calendar time is the clock of the scheduler: the database's time less its lead. Dates, schedules and all that users are shown are in it.
 *
 * Local time is the process's monotonic clock. It tells a worker when to look again, and when to stop trusting its lease.
 */
export class QueueClock {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>) {
    this.#runtime = runtime;
  }

  /** The database's time at a timestamp. */
  static msOf(timestamp: bigint): number {
    return physicalPartOf(timestamp);
  }

  /** The database's time at which an entry with this version was written. */
  static msOfVersion(version: string): number {
    return physicalPartOf(parseVersion('version', version).commit);
  }

  /** The timestamp that is so much later than another. */
  static timestampAfter(timestamp: bigint, ms: number): bigint {
    return timestampAfter(timestamp, ms);
  }

  localMs(): number {
    return this.#runtime.clock.monotonicMs();
  }

  /** Calls back at a local time. */
  at(localMs: number, callback: () => void): TimerHandle {
    return this.#runtime.timers.after(Math.max(0, localMs - this.localMs()), callback);
  }

  /**
   * Calls back soon after the wall clock of the process has leapt ahead, as when a test moves a faked `Date`. The database's clock may be
   * the same one, so that is a reason to ask the database. It decides nothing.
   */
  onLeap(callback: () => void): TimerHandle {
    const { clock, timers } = this.#runtime;
    const readOffsetMs = (): number => clock.wallMs() - clock.monotonicMs();
    let offsetMs = readOffsetMs();
    return timers.every(limits.leapCheckMs, () => {
      const beforeMs = offsetMs;
      offsetMs = readOffsetMs();
      if (offsetMs - beforeMs > limits.leastLeapMs) callback();
    });
  }

  /** The local time at which to ask the database again about something that is so far ahead by the database's time. */
  nextLookMs(aheadMs: number): number {
    return this.localMs() + Math.min(limits.maxSleepMs, Math.max(limits.minSleepMs, Math.ceil(aheadMs)));
  }
}
