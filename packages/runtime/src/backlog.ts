const windowMs = 250;
/** A longer window counts as this much growth. The program may have spent it on making one burst. */
const longestWindowMs = 500;
/** The rate counts once it was measured in so many windows. */
const windowsForRate = 4;
const windowsOfMean = 12;
/** The backlog grows while this many times as much arrives as begins. */
const growthFactor = 1.05;
/** A burst arrives in one window, so calls are shed only after two. */
const windowsToShed = 2;
/** Shedding pauses after so many windows. A fixed number of callers that try again at once would otherwise be refused for ever. */
const windowsToPause = 40;
const calmToForgetMs = 2_000;
/** While calls are shed, a call waits this part of its timeout, or this long. */
const shedWaitShare = 0.01;
const leastShedWaitMs = 100;
/** Operators are told of a backlog that has grown for this long, and takes this long to serve. */
const piledUp = { growingMs: 2_000, drainMs: 1_000 };

/**
 * Tells a burst from lasting overload, for calls that wait in a program's memory. A burst ends, and all of its calls may wait for as long
 * as their timeouts allow. Under lasting overload a long wait helps nobody, so the calls that wait longer than a moment are shed.
 *
 * For a call with a timeout T, overload is lasting once the backlog has grown for T/2 and takes longer than T to serve, or has grown for T
 * and takes longer than T/10. A fixed number of callers never cause that, however many they are, since their backlog does not grow.
 */
export class Backlog {
  /** The weight of the calls that wait. */
  weight = 0;
  /** The window under way. It is open until a call has begun in it, so that an outage is not taken for a slow database. */
  #window = { startMs: Number.NEGATIVE_INFINITY, arrived: 0, begun: 0, isStarved: false };
  #reviewedAtMs = Number.NEGATIVE_INFINITY;
  /** The best of the windows, and their moving mean, in weight for each millisecond. */
  #bestRate = 0;
  #meanRate = 0;
  #ratedWindows = 0;
  #growingMs = 0;
  #growingWindows = 0;
  #calmMs = 0;
  /** Overload is lasting for the calls with timeouts up to this. */
  #lastingUpToMs = 0;

  /** The time that serving `weight` takes at best; 0 while that is not known. */
  timeFor(weight: number): number {
    return this.#ratedWindows < windowsForRate ? 0 : weight / this.#bestRate;
  }

  /** Whether a call behind `weight` is known not to begin within `leftMs`. A program that still makes calls takes time from serving them. */
  isHopeless(weight: number, leftMs: number): boolean {
    return this.timeFor(weight) > (this.#growingMs > 0 ? 4 : 2) * Math.max(0, leftMs);
  }

  /** Whether calls keep piling up. That may still be a burst, which is served whole. */
  get isPilingUp(): boolean {
    return (
      this.#growingWindows > 0 && this.#growingMs >= piledUp.growingMs && this.timeFor(this.weight) >= piledUp.drainMs
    );
  }

  /** What a refused caller is advised to wait. */
  get retryAfterMs(): number {
    return Math.ceil(Math.min(10_000, Math.max(leastShedWaitMs, this.timeFor(this.weight))));
  }

  /** How long a call with this timeout may wait now. */
  longestWaitMs(timeoutMs: number): number {
    return timeoutMs <= this.#shedUpToMs
      ? Math.max(leastShedWaitMs, shedWaitShare * timeoutMs)
      : Number.POSITIVE_INFINITY;
  }

  arrive(weight: number, nowMs: number): void {
    if (this.weight === 0 && nowMs - this.#reviewedAtMs > windowMs) {
      this.#noteCalm(nowMs - this.#reviewedAtMs);
      this.#beginWindow(nowMs);
      this.#reviewedAtMs = nowMs;
    }
    this.weight += weight;
    this.#window.arrived += weight;
  }

  /** A call waits no more, and `hasBegun` unless it was refused or given up. */
  leave(weight: number, hasBegun: boolean): void {
    this.weight -= weight;
    if (hasBegun) this.#window.begun += weight;
  }

  /** There was room, and the calls that wait need something else, such as a leader. That is no overload. */
  noteStarved(): void {
    this.#window.isStarved = true;
  }

  /** To be called several times a second while calls wait. Returns whether `longestWaitMs` has become shorter for some calls. */
  review(nowMs: number): boolean {
    const { arrived, begun, isStarved, startMs } = this.#window;
    const lengthMs = nowMs - startMs;
    this.#reviewedAtMs = nowMs;
    if (lengthMs < windowMs || (begun === 0 && !isStarved)) return false;
    const before = this.#shedUpToMs;
    this.#beginWindow(nowMs);
    if (isStarved) this.#ratedWindows = 0;
    else this.#noteRate(begun / lengthMs);
    if (!isStarved && arrived > growthFactor * begun) this.#noteGrowth(Math.min(lengthMs, longestWindowMs));
    else this.#noteCalm(lengthMs);
    return this.#shedUpToMs > before;
  }

  get #shedUpToMs(): number {
    return this.#growingWindows >= windowsToShed ? this.#lastingUpToMs : 0;
  }

  #beginWindow(startMs: number): void {
    this.#window = { startMs, arrived: 0, begun: 0, isStarved: false };
  }

  #noteRate(rate: number): void {
    this.#bestRate = Math.max(this.#ratedWindows === 0 ? 0 : this.#bestRate, rate);
    this.#ratedWindows += 1;
    this.#meanRate += (rate - this.#meanRate) / Math.min(this.#ratedWindows, windowsOfMean);
  }

  #noteGrowth(lengthMs: number): void {
    this.#growingMs += lengthMs;
    this.#growingWindows = (this.#growingWindows + 1) % windowsToPause;
    if (this.#growingWindows >= windowsToShed) this.#calmMs = 0;
    if (this.#ratedWindows < windowsForRate) return;
    const [growingMs, drainMs] = [this.#growingMs, this.weight / this.#meanRate];
    const lastingMs = Math.max(Math.min(2 * growingMs, drainMs), Math.min(growingMs, 10 * drainMs));
    this.#lastingUpToMs = Math.max(this.#lastingUpToMs, lastingMs);
  }

  #noteCalm(lengthMs: number): void {
    this.#growingWindows = 0;
    this.#growingMs = Math.max(0, this.#growingMs - 2 * lengthMs);
    this.#calmMs += lengthMs;
    if (this.#calmMs < calmToForgetMs) return;
    this.#calmMs = 0;
    this.#growingMs = 0;
    this.#lastingUpToMs = 0;
    // The next burst may be of other calls.
    if (this.weight === 0) this.#ratedWindows = 0;
  }
}
