import { type LeadHistory, physicalMsIn, type schedulerpb } from '@flotilla/protocol';
import type { Clock, Logger, TimerHandle, Timers } from '@flotilla/runtime';
import { SchedulerError } from '@flotilla/scheduler-client';
import { continuedSpan, decodeSpan, encodeSpan, type PhysicalSpan } from './alone-span.ts';
import { decodeNumber, encodeNumber, layoutKeys } from './data-layout.ts';
import type { DurableWriter } from './durable-writer.ts';
import { LeadLog } from './lead-log.ts';
import type { StateReader } from './state-storage.ts';

/** Timestamps within one millisecond: the logical part has 18 bits. */
export const timestampsPerMs = 2 ** 18;

/** A wall clock this far behind the last timestamp is worth a line in the log. */
const worthTellingMs = 1000;

/** The speed of timestamps that are far ahead of the wall clock. */
const speedWhileAhead = physicalMsIn(1_000, Number.POSITIVE_INFINITY) / 1_000;

/** A user's requests for more timestamps than this are paced. Smaller ones cannot come fast enough to use up a millisecond. */
const maxUnpacedCount = 1_024;
const userTimestampsPerMs = timestampsPerMs / 16;
const maxUserWaitMs = 1_000;

/** A full millisecond is left before the wall clock does only after this long, so that the clock catches up under any load. */
const fullWaitMs = 2;

/** The next reservation is written when this share of the window is left, so that steady requests do not wait for the disk. */
const renewalShare = 0.25;

/** An oracle that stays ready renews its reservation for this long after a request. An idle cluster then writes nothing again. */
const readyForMs = 5_000;

interface World {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly timers: Timers;
}

/** The stretch of the oracle's time that was last made durable. Every timestamp is below `mark`. */
interface Reservation {
  readonly startMs: number;
  readonly mark: number;
  readonly aloneSpan: PhysicalSpan;
}

/**
 * Gives out timestamps that only rise, also across restarts and whatever the wall clock does. Their physical part is the oracle's time,
 * by which leases, locks and old versions end. That time follows the wall clock while the clock runs forward, and stands still while the
 * clock is behind by at most the window. Further ahead it goes on by the monotonic clock. Requests wait when a millisecond is used up.
 * Each answer tells its lead over the wall clock, and `leadHistory` the earlier leads.
 *
 * The oracle reserves a window of time on disk before it gives out timestamps from it. The next oracle goes on from the end of that
 * reservation, the mark, and first waits until the reservation has run out. The window is therefore short, and `release` gives it back.
 *
 * Invariants:
 * - The physical part of every timestamp given out is below the durable mark. The order of timestamps relies on no clock.
 * - A timestamp has the time of some moment between its request and its answer.
 * - The time runs no faster than true time, also from one oracle to the next. Only `raise` and a wall clock that is ahead of it move it further.
 */
export class TimestampOracle {
  readonly #writer: DurableWriter;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #timers: Timers;
  /** By user, the monotonic time at which the next large request may be served. */
  readonly #userTurnsMs = new Map<string, number>();
  readonly #windowMs: number;
  readonly #leads: LeadLog;
  readonly #former: Reservation;
  /** Set while this oracle serves only its own process. */
  #aloneSpan: PhysicalSpan | undefined;
  #timeMs: number;
  /** No timestamp of a former oracle or a former cluster has a later physical part. */
  #inheritedPhysicalMs: number;
  /** The physical part of the last timestamp, and how many timestamps with it were given out. */
  #last = { physical: -1, count: 0 };
  #mark: number;
  #reserved: Pick<Reservation, 'mark' | 'startMs'>;
  /** The latest write of a reservation, while it is under way. */
  #saving: Promise<void> | undefined;
  #hasReserved = false;
  #isBehind = false;
  /** The monotonic time at which the reservation of the former oracle has run out. */
  #beginMs: number;
  /** The monotonic time up to which passing time has been added to `#timeMs`. */
  #countedMs: number;
  /** The monotonic time at which `#timeMs` last moved. */
  #movedMs: number;
  #staysReady = (): boolean => false;
  /** The monotonic time of the last timestamp that was given out. */
  #givenAtMs = 0;
  #readyTimer: TimerHandle | undefined;

  private constructor(
    writer: DurableWriter,
    { clock, logger, timers }: World,
    windowMs: number,
    former: Reservation,
    leads: LeadLog,
  ) {
    this.#writer = writer;
    this.#clock = clock;
    this.#logger = logger;
    this.#timers = timers;
    this.#windowMs = windowMs;
    this.#timeMs = former.mark;
    this.#mark = former.mark;
    this.#inheritedPhysicalMs = Math.max(0, former.mark - 1);
    this.#leads = leads;
    this.#former = former;
    this.#reserved = former;
    // The former oracle's time had reached both. The window bounds the wait behind release 0.4, which does not record the start.
    const reachedMs = Math.max(former.startMs, clock.wallMs());
    const unusedMs = Math.max(0, Math.min(former.mark - reachedMs, windowMs));
    this.#beginMs = clock.monotonicMs() + unusedMs;
    this.#countedMs = this.#beginMs;
    this.#movedMs = this.#beginMs;
  }

  /** @throws {SchedulerDataError} with code `schedulerDataCorrupted`. */
  static async open(
    reader: StateReader,
    writer: DurableWriter,
    world: World,
    windowMs: number,
  ): Promise<TimestampOracle> {
    const read = async (key: Uint8Array, what: string): Promise<number> => {
      const stored = await reader.get(key);
      return stored === undefined ? 0 : decodeNumber(stored, what);
    };
    const mark = await read(layoutKeys.timestampMark, 'the timestamp mark');
    const startMs = await read(layoutKeys.reservationStart, 'the start of the reserved timestamps');
    const leads = new LeadLog(await reader.get(layoutKeys.leads), Math.max(startMs, mark - windowMs));
    const aloneSpan = decodeSpan(await reader.get(layoutKeys.aloneSpan));
    return new TimestampOracle(writer, world, windowMs, { startMs, mark, aloneSpan }, leads);
  }

  /** The latest reservation that is known to be durable. */
  get reserved(): { readonly startMs: number; readonly mark: number } {
    return this.#reserved;
  }

  /** The leads that timestamps have had over the clock, up to the last one that was given out. */
  get leadHistory(): LeadHistory {
    return this.#leads.history;
  }

  /**
   * Says that all timestamps of this oracle go to its own process, which has the database alone. Returns the physical parts that earlier such
   * processes have got.
   */
  serveAlone(): PhysicalSpan {
    const { aloneSpan, mark } = this.#former;
    this.#aloneSpan = continuedSpan(aloneSpan, mark);
    return aloneSpan;
  }

  /** Takes over the history of the database whose data this one has. The next reservation stores it. */
  inheritLeads(history: LeadHistory): void {
    this.#leads.inherit(history);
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
    while (this.#msUntilBegin() > 0) await this.#timers.sleep(Math.ceil(this.#msUntilBegin()));
    this.#followClock(count);
    const askedMs = this.#timeMs;
    for (;;) {
      this.#writer.requireLeadership();
      const timestamp = this.#take(count, askedMs);
      if (timestamp !== undefined) return timestamp;
      await (this.#timeMs < this.#mark ? this.#timers.sleep(1) : (this.#saving ?? this.#reserve()));
      this.#followClock(count);
    }
  }

  /** As `allocate`, for at most 2^18 timestamps; `undefined` if that would wait or fail. */
  allocateAtOnce(count: number): schedulerpb.Timestamp | undefined {
    if (this.#msUntilBegin() > 0 || !this.#writer.isLeading) return undefined;
    this.#followClock(count);
    return this.#take(count, this.#timeMs);
  }

  /** Gives out timestamps with a physical part from `askedMs` on, if the reservation and the millisecond have room. */
  #take(count: number, askedMs: number): schedulerpb.Timestamp | undefined {
    // A write may take longer than the window. Its reservation still serves the requests that came in time.
    const physical = Math.min(this.#timeMs, this.#mark - 1);
    const given = count + (physical === this.#last.physical ? this.#last.count : 0);
    if (physical < askedMs || given > timestampsPerMs) return undefined;
    this.#last = { physical, count: given };
    this.#renewInTime();
    this.#givenAtMs = this.#clock.monotonicMs();
    this.#planRenewal();
    const leadMs = physical - this.#clock.wallMs();
    return { physical, logical: given - 1, leadMs: leadMs > 0 ? leadMs : undefined };
  }

  /**
   * Keeps a reservation in store for a while after each request, whenever `isWanted` holds. Where a reservation has to be replicated,
   * a request that follows a short pause would otherwise wait for a round trip.
   */
  stayReady(isWanted: () => boolean): void {
    this.#staysReady = isWanted;
  }

  /** Makes all further timestamps later than `physicalMs`, durably. @throws as `allocate` does. */
  async raise(physicalMs: number): Promise<void> {
    if (physicalMs >= this.#timeMs) {
      this.#inheritedPhysicalMs = physicalMs;
      this.#timeMs = physicalMs + 1;
      this.#beginMs = this.#clock.monotonicMs();
      this.#countedMs = this.#beginMs;
      // The lead is meant, and no reason for a warning.
      this.#isBehind = true;
    }
    await this.allocate();
  }

  /**
   * Gives back what is left of the reservation, so that the next oracle need not wait. The write begins before this returns, and a later
   * request reserves anew. Never rejects: if the write fails, the next oracle waits as it does after a crash.
   */
  async release(): Promise<void> {
    this.#readyTimer?.cancel();
    this.#readyTimer = undefined;
    if (!this.#hasReserved) return;
    this.#hasReserved = false;
    if (this.#saving === undefined && this.#mark <= this.#clock.wallMs()) return;
    this.#followClock(0);
    await this.#save(this.#timeMs + 1).catch(() => {});
  }

  #msUntilBegin(): number {
    return this.#hasReserved ? 0 : this.#beginMs - this.#clock.monotonicMs();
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
    const isFull = this.#last.physical === this.#timeMs && this.#last.count + count > timestampsPerMs;
    const isStuck = isFull && nowMs - this.#movedMs >= fullWaitMs;
    const timeMs = Math.max(wallMs, this.#ownTime(wallMs, nowMs), isStuck ? this.#timeMs + 1 : 0);
    if (timeMs > this.#timeMs) {
      this.#timeMs = timeMs;
      this.#movedMs = nowMs;
    }
    this.#leads.note({
      wallMs,
      monotonicMs: nowMs,
      tick: this.#timeMs,
      previousTick: Math.max(this.#inheritedPhysicalMs, this.#last.physical),
      standsStill: this.#timeMs - wallMs <= this.#windowMs,
    });
  }

  /** Where the monotonic time since the last call leads; 0 where the wall clock is near enough to be waited for. */
  #ownTime(wallMs: number, nowMs: number): number {
    const passedMs = Math.floor((nowMs - this.#countedMs) * speedWhileAhead);
    const isFarAhead = this.#timeMs - (wallMs - (nowMs - this.#countedMs)) > this.#windowMs;
    // A steady wall clock gives the physical part, so that a time of the past later finds exactly that value.
    const knownMs = isFarAhead ? this.#leads.steadyPhysicalAt(wallMs, nowMs) : 0;
    this.#countedMs = knownMs === undefined ? this.#countedMs + passedMs / speedWhileAhead : nowMs;
    return knownMs ?? this.#timeMs + passedMs;
  }

  #renewInTime(): void {
    const isDue = this.#leads.isChanged || this.#mark - this.#timeMs <= this.#windowMs * renewalShare;
    if (this.#saving !== undefined || !isDue) return;
    // The writer remembers a failure, and tells the first request that needs the reservation.
    this.#reserve().catch(() => {});
  }

  #planRenewal(): void {
    if (this.#readyTimer !== undefined || !this.#staysReady()) return;
    this.#readyTimer = this.#timers.after(this.#windowMs / 2, () => {
      this.#readyTimer = undefined;
      const isIdle = this.#clock.monotonicMs() - this.#givenAtMs > readyForMs;
      if (isIdle || !this.#hasReserved || this.#writer.hasFailed) return;
      this.#followClock(0);
      if (this.#saving === undefined) this.#reserve().catch(() => {});
      this.#planRenewal();
    });
    this.#readyTimer.keepAlive?.(false);
  }

  #reserve(): Promise<void> {
    this.#hasReserved = true;
    return this.#save(this.#timeMs + this.#windowMs);
  }

  /** A lower mark holds at once, and a higher one once it is durable. Writes reach the disk in order, so only the latest counts. */
  #save(mark: number): Promise<void> {
    this.#mark = Math.min(this.#mark, mark);
    const startMs = this.#timeMs;
    const saving = this.#writer
      .write((batch) => {
        batch.put(layoutKeys.timestampMark, encodeNumber(mark));
        batch.put(layoutKeys.reservationStart, encodeNumber(startMs));
        if (this.#aloneSpan) batch.put(layoutKeys.aloneSpan, encodeSpan({ ...this.#aloneSpan, until: mark }));
        const leads = this.#leads.takeChanged();
        if (leads !== undefined) batch.put(layoutKeys.leads, leads);
      })
      .then(() => {
        if (this.#saving !== saving) return;
        this.#mark = mark;
        this.#reserved = { startMs, mark };
      })
      .finally(() => {
        if (this.#saving === saving) this.#saving = undefined;
      });
    this.#saving = saving;
    return saving;
  }

  #tellOnceWhenBehind(now: number): void {
    const behindMs = this.#timeMs - now;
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
