import type { schedulerpb } from '@flotilla/protocol';
import type { Clock, Logger, Timers } from '@flotilla/runtime';
import { SchedulerError } from '@flotilla/scheduler-client';
import { decodeNumber, encodeNumber, layoutKeys } from './data-layout.ts';
import type { DurableWriter } from './durable-writer.ts';
import type { StateReader } from './state-storage.ts';

/** Timestamps within one millisecond: the logical part has 18 bits. */
export const timestampsPerMs = 2 ** 18;

/** A wall clock this far behind the last timestamp is worth a line in the log. */
const worthTellingMs = 1000;

/** The speed of timestamps that are far ahead of the wall clock. Durations last a ninth longer, and the clock gains a tenth. */
const speedWhileAhead = 0.9;

/** A user's requests for more timestamps than this are paced. Smaller ones cannot come fast enough to use up a millisecond. */
const maxUnpacedCount = 1_024;
const userTimestampsPerMs = timestampsPerMs / 16;
const maxUserWaitMs = 1_000;

/** A full millisecond is left before the wall clock does only after this long, so that the clock catches up under any load. */
const fullWaitMs = 2;

interface World {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly timers: Timers;
}

/**
 * Gives out timestamps that only rise, also across restarts and whatever the wall clock does. The physical part follows the wall clock
 * while that runs forward. It stands still while the clock is behind by at most the window, as it is after each start. Further ahead it goes
 * on by the monotonic clock, because locks expire and versions are collected by it. For the same reason requests wait when a millisecond is used up.
 *
 * Invariant: the physical part of every timestamp given out is below the durable mark, from which the next start goes on.
 */
export class TimestampOracle {
  readonly #writer: DurableWriter;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #timers: Timers;
  /** By user, the monotonic time at which the next large request may be served. */
  readonly #userTurnsMs = new Map<string, number>();
  readonly #windowMs: number;
  #physical: number;
  #logical = 0;
  #mark: number;
  #advance: Promise<void> | undefined;
  #isBehind = false;
  /** The monotonic time up to which passing time has been added to the physical part. */
  #countedMs: number;
  /** The monotonic time at which the physical part last moved. */
  #movedMs: number;

  private constructor(writer: DurableWriter, { clock, logger, timers }: World, windowMs: number, mark: number) {
    this.#writer = writer;
    this.#clock = clock;
    this.#logger = logger;
    this.#timers = timers;
    this.#windowMs = windowMs;
    this.#physical = mark;
    this.#mark = mark;
    this.#countedMs = clock.monotonicMs();
    this.#movedMs = this.#countedMs;
  }

  /** @throws {SchedulerDataError} with code `schedulerDataCorrupted`. */
  static async open(
    reader: StateReader,
    writer: DurableWriter,
    world: World,
    windowMs: number,
  ): Promise<TimestampOracle> {
    const stored = await reader.get(layoutKeys.timestampMark);
    const mark = stored === undefined ? 0 : decodeNumber(stored, 'the timestamp mark');
    return new TimestampOracle(writer, world, windowMs, mark);
  }

  /**
   * The last of `count` timestamps with one physical part and consecutive logical parts; all of them are the caller's. A `user` gets up to a
   * sixteenth of all timestamps.
   *
   * @throws {SchedulerError} with code `invalidArgument` for a count outside 1 to 2^18, `unknown` when the mark could not
   * be made durable, `unavailable` when another member may lead or the user's turn is more than a second away.
   */
  async allocate(count = 1, user?: string): Promise<schedulerpb.Timestamp> {
    if (!Number.isSafeInteger(count) || count < 1 || count > timestampsPerMs) {
      throw new SchedulerError('invalidArgument', `count is ${count}; it must be from 1 to ${timestampsPerMs}`);
    }
    const waitMs = user === undefined || count <= maxUnpacedCount ? 0 : this.#takeTurn(user, count);
    if (waitMs > 0) await this.#timers.sleep(waitMs);
    for (;;) {
      this.#followClock(count);
      if (this.#logical + count > timestampsPerMs) {
        await this.#timers.sleep(1);
        continue;
      }
      if (this.#physical < this.#mark) {
        this.#writer.requireLeadership();
        this.#logical += count;
        return { physical: this.#physical, logical: this.#logical - 1 };
      }
      this.#advance ??= this.#advanceMark().finally(() => {
        this.#advance = undefined;
      });
      await this.#advance;
    }
  }

  /** Makes all further timestamps later than `physicalMs`, durably. @throws as `allocate` does. */
  async raise(physicalMs: number): Promise<void> {
    if (physicalMs >= this.#physical) {
      this.#physical = physicalMs + 1;
      this.#logical = 0;
      this.#countedMs = this.#clock.monotonicMs();
      // The lead is meant, and no reason for a warning.
      this.#isBehind = true;
    }
    await this.allocate();
  }

  /** How long a user's large request has to wait. */
  #takeTurn(user: string, count: number): number {
    const nowMs = this.#clock.monotonicMs();
    const turnMs = Math.max(nowMs, this.#userTurnsMs.get(user) ?? nowMs);
    if (turnMs - nowMs > maxUserWaitMs) {
      throw new SchedulerError(
        'unavailable',
        `user ${user} asks for more than ${userTimestampsPerMs} timestamps a millisecond`,
      );
    }
    this.#userTurnsMs.set(user, turnMs + count / userTimestampsPerMs);
    return turnMs - nowMs;
  }

  /** Moves on with the time, and by a millisecond if `count` timestamps do not fit and the time has stood still for long enough. */
  #followClock(count: number): void {
    const wallMs = this.#clock.wallMs();
    const nowMs = this.#clock.monotonicMs();
    this.#tellOnceWhenBehind(wallMs);
    const isStuck = this.#logical + count > timestampsPerMs && nowMs - this.#movedMs >= fullWaitMs;
    const physical = Math.max(wallMs, this.#ownTime(wallMs, nowMs), isStuck ? this.#physical + 1 : 0);
    if (physical <= this.#physical) return;
    this.#physical = physical;
    this.#logical = 0;
    this.#movedMs = nowMs;
  }

  /** The physical part that the time since the last call leads to; 0 where the wall clock is near enough to be waited for. */
  #ownTime(wallMs: number, nowMs: number): number {
    const passedMs = Math.floor((nowMs - this.#countedMs) * speedWhileAhead);
    const isFarAhead = this.#physical - (wallMs - (nowMs - this.#countedMs)) > this.#windowMs;
    this.#countedMs = isFarAhead ? this.#countedMs + passedMs / speedWhileAhead : nowMs;
    return isFarAhead ? this.#physical + passedMs : 0;
  }

  async #advanceMark(): Promise<void> {
    const mark = this.#physical + this.#windowMs;
    await this.#writer.write((batch) => batch.put(layoutKeys.timestampMark, encodeNumber(mark)));
    this.#mark = mark;
  }

  #tellOnceWhenBehind(now: number): void {
    const behindMs = this.#physical - now;
    if (behindMs <= worthTellingMs) {
      this.#isBehind = false;
    } else if (!this.#isBehind) {
      this.#isBehind = true;
      this.#logger.warn(
        'the wall clock is behind the last timestamp, as after a restore or a change of the clock; timestamps run ahead of it',
        { behindMs },
      );
    }
  }
}
