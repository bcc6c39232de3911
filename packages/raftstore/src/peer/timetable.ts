import type { schedulerpb } from '@flotilla/protocol';
import { type RaftStoreConfig, ticksOf } from '../config.ts';
import { Countdown } from './countdown.ts';

/**
 * When the periodic duties of one replica are due, in base ticks; `periodic-duties.ts` does them. Regions take turns by their
 * ids: heartbeats would otherwise all come at once.
 */
export class Timetable {
  /** Asking again for the reads of a follower that have had no answer. */
  readonly readRetry: Countdown;
  /** Considering whether to compact the log. */
  readonly logGc: Countdown;
  /** Telling the scheduler of the region. */
  readonly heartbeat: Countdown;
  /** Offering leadership to the next voter, while this replica cannot use it. */
  readonly stepAside: Countdown;
  /** Handing leadership on, while this new leader is far behind in applying. */
  readonly backlog: Countdown;
  /** Whether the scheduler is to be told at the next tick, whenever the region's turn is. */
  isHeartbeatWanted = false;
  /** Whether the last heartbeat named members that are behind: the scheduler waits to hear that they are not. */
  hasReportedPending = false;
  /** Whether the last heartbeat named members that had not answered yet: the scheduler waits to hear whether they lag. */
  hasReportedUnheard = false;
  /** The refusal that the next heartbeat reports. */
  refusedOrder: schedulerpb.RefusedOrder | undefined;
  /** The voter that leadership was offered to last. */
  lastSuccessor = 0;
  /** The end of the log that has been given to the log-GC worker. */
  collectedIndex = 0;
  /**
   * How far an archive has the log, as for a member: `match` is the last entry that it has for certain, and `sentIndex` the last that it was
   * sent. `silentMs` grows only while there are later entries, since an archive does not ask a region that has not changed.
   */
  logReader: { readonly match: number; readonly sentIndex: number; silentMs: number } | undefined;
  /** Where in the log this leader has last put a delete while a disk was full. */
  lastDeleteIndex = 0;
  #retries: (() => void)[] = [];

  constructor(config: RaftStoreConfig, regionId: number) {
    const heartbeatTicks = ticksOf(config, config.regionHeartbeatIntervalMs);
    this.readRetry = new Countdown(config.heartbeatTicks, 1);
    this.logGc = new Countdown(ticksOf(config, config.logGcIntervalMs));
    this.heartbeat = new Countdown(heartbeatTicks, 1 + (regionId % heartbeatTicks));
    // The time in which a transfer is given up, and as much again in which leadership is not being transferred.
    this.stepAside = new Countdown(config.electionTicks * 2, 1);
    this.backlog = new Countdown(config.electionTicks);
  }

  /**
   * Schedules a heartbeat to the scheduler for the next tick, because the leader or the members have changed. The
   * regular heartbeats keep their schedule.
   */
  heartbeatSoon(): void {
    this.isHeartbeatWanted = true;
  }

  /** Does something again at the next tick. */
  retrySoon(retry: () => void): void {
    this.#retries.push(retry);
  }

  /** Does something again `ticks` ticks later. */
  retryAfter(ticks: number, retry: () => void): void {
    this.#retries.push(ticks <= 1 ? retry : () => this.retryAfter(ticks - 1, retry));
  }

  /** Takes out the work that is to be tried again at this tick. */
  takeRetries(): readonly (() => void)[] {
    const retries = this.#retries;
    if (retries.length > 0) this.#retries = [];
    return retries;
  }
}
