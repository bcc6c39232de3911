/** The time in which the database has finished at least a whole limit's weight of calls. */
export interface Round {
  readonly elapsedMs: number;
  readonly finishedWeight: number;
  /** The mean time that the calls of the round took after their wait, with the program's functions; 0 if none has waited. */
  readonly durationMs: number;
  /** The longest timeout of the calls that began in the round. */
  readonly timeoutMs: number;
  /** Whether calls waited all the time. Otherwise a long round may only show that few calls came. */
  readonly wasCrowded: boolean;
  /** Whether most calls wait in vain. Those that begin then have about half of their time left. */
  readonly isOverrun: boolean;
}

/** The limit stays between these multiples of its initial value. */
const leastShare = 1 / 32;
const mostShare = 8;
/** A call should take at most this part of its timeout once it has begun, and at most this long. */
const timeoutShare = 1 / 16;
const longestTargetMs = 500;
/** In a queue that is overrun, the refused calls make every turn long, and more calls have to share each turn. */
const overrunTimeoutShare = 1 / 8;
/** Above its initial value, the limit may make calls take this many times as long as they have at best. */
const mostSlowdown = 2;
/** A call that has waited begins only if it has this many times the usual duration of a call left, or half of its timeout. */
const neededDurations = 3;
/** Before the taper, a call also needs this part of its timeout: calls that their deadlines cut off would show no duration to learn from. */
const leastNeededShare = 1 / 8;
/** At the end of a burst, the limit and the time that a call needs shrink by a factor, the taper. This is its least value. */
const leastTaper = 1 / 2;

/**
 * How much weight of calls may wait for the database at a time. By Little's law a call takes as long as the database needs to finish that
 * weight, so each round scales the limit towards a target for this time. Where halving the limit does not shorten the calls, their time
 * comes from the network or a disk and not from their number, and the target is raised above it.
 *
 * The limit rises above its initial value only while that hardly slows the calls down, as over a slow link. Where the processor sets the
 * rate, more calls at a time would lower it: the garbage collector copies all that the running calls hold.
 */
export class AdmissionLimit {
  readonly #initial: number;
  #weight: number;
  /** The time that calls take however few they are, once that has been seen to exceed the target. */
  #inherentMs = 0;
  /** The shortest time that calls have taken. It is forgotten step by step while the limit is not raised. */
  #shortestMs = Number.POSITIVE_INFINITY;
  /** The first of the latest rounds that were all too slow. */
  #firstSlow: { readonly weight: number; readonly callMs: number } | undefined;
  #latestDurationMs = 0;
  /** The shorter duration of the latest two rounds, so that a single stall does not count. */
  #usualDurationMs = 0;

  constructor(initial: number) {
    this.#initial = initial;
    this.#weight = initial;
  }

  get weight(): number {
    return this.#weight;
  }

  get isRaised(): boolean {
    return this.#weight > this.#initial;
  }

  /** The time that a call with this timeout must have left to be worth beginning, while the part `taper` of the limit is used. */
  neededMs(timeoutMs: number, taper: number): number {
    if (!Number.isFinite(timeoutMs)) return 0;
    const neededMs = Math.max(neededDurations * this.#usualDurationMs, timeoutMs * leastNeededShare);
    return Math.min(taper * neededMs, timeoutMs / 2);
  }

  /**
   * The part of the limit to use while the newest waiting call has `leftMs` of its timeout. When even that call runs short of time, the
   * database would idle for the rest of the burst. Fewer calls at a time take less long, so that some more can still finish. That does not
   * hold where their time comes from the network or a disk.
   */
  taperFor(leftMs: number, timeoutMs: number): number {
    const share = leftMs / (this.neededMs(timeoutMs, 1) + this.#usualDurationMs);
    return this.#inherentMs === 0 && leftMs > 0 && share < 1 ? Math.max(share, leastTaper) : 1;
  }

  adjust({ durationMs, elapsedMs, finishedWeight, isOverrun, timeoutMs, wasCrowded }: Round): void {
    const callMs = (elapsedMs * this.#weight) / finishedWeight;
    const wantedMs = Math.min(timeoutMs * (isOverrun ? overrunTimeoutShare : timeoutShare), longestTargetMs);
    const targetMs = Math.max(wantedMs, Math.min(1.5 * this.#inherentMs, timeoutMs / 3));
    const isSlow = callMs > targetMs;
    if (isSlow && !wasCrowded) return;
    this.#usualDurationMs = Math.min(durationMs, this.#latestDurationMs);
    this.#latestDurationMs = durationMs;
    const firstSlow = isSlow ? (this.#firstSlow ?? { weight: this.#weight, callMs }) : undefined;
    this.#firstSlow = firstSlow;
    if (firstSlow !== undefined && this.#weight <= firstSlow.weight / 2 && callMs > 0.75 * firstSlow.callMs) {
      this.#inherentMs = callMs;
      this.#firstSlow = undefined;
      this.#weight = firstSlow.weight;
      return;
    }
    const scaled = this.#weight * (isSlow ? Math.max(targetMs / callMs, 1 / 4) : Math.min(targetMs / callMs, 2));
    this.#shortestMs = Math.min(callMs, (this.isRaised ? 1 : mostSlowdown) * this.#shortestMs);
    const useful = Math.max(this.#initial, this.#weight * mostSlowdown * (callMs > 0 ? this.#shortestMs / callMs : 1));
    this.#weight = Math.min(Math.max(scaled, this.#initial * leastShare), useful, this.#initial * mostShare);
  }

  /** Forgets a burst that is over, since the next one may have heavier calls. The limit stays above the calls that go on. */
  relax(peakWeight: number): void {
    this.#weight = Math.max(this.#initial, Math.min(this.#weight, 2 * peakWeight));
    this.#inherentMs = 0;
    this.#shortestMs = Number.POSITIVE_INFINITY;
    this.#firstSlow = undefined;
    this.#latestDurationMs = 0;
    this.#usualDurationMs = 0;
  }
}
