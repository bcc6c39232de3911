import { type Clock, DelayLimit } from '@flotilla/runtime';

/** Requests that wait this long at the stores keep those busy, and hardly slow down a transaction. */
const targetWaitMs = 15;
/** A call of any weight begins while less than the limit is under way, so this lets two small ones overlap. */
const leastLimit = 2;
/** The delay that a client's requests may add to each other on their way, and the weight and the requests that are sent whatever that is. */
const wayDelayMs = 40;
const leastOnTheWay = { weight: 16, requests: 4 };
/** The full limit fills a link with this round trip. It grows with a longer one, in which most requests only travel, up to eightfold. */
const nearMs = 10;
/** The shortest of this many round trips tells the length of a link. A client's first few are slow on any link, because their code is cold. */
const leastTrips = 32;

/**
 * How much work one client gives the database. The rest of its calls wait in the client, where they hold no snapshot and no lock, and can
 * be refused for nothing. The limit is the lower of two, and changes once in a round, in which requests of its weight are answered.
 *
 * - Stores tell how long each request has waited for admission. The first limit falls while those waits are long.
 * - No store sees the requests and answers that pile up in sockets, or in a client's own process that is short of time. So the second limit
 *   follows the rest of the round trip, while calls wait.
 */
export class Pace {
  limit: number;
  /** The limit while nothing is crowded. */
  fullLimit: number;
  readonly #callsAtOnce: number;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  #byWaits: number;
  readonly #byWay: DelayLimit;
  #trips = 0;
  #shortestTripMs = Number.POSITIVE_INFINITY;
  /** A request that was sent under a higher limit tells nothing of this one. */
  #fellAtMs = Number.NEGATIVE_INFINITY;
  #round = newRound();

  constructor(callsAtOnce: number, clock: Pick<Clock, 'monotonicMs'>) {
    this.#callsAtOnce = callsAtOnce;
    this.#clock = clock;
    this.limit = callsAtOnce;
    this.fullLimit = callsAtOnce;
    this.#byWaits = callsAtOnce;
    this.#byWay = new DelayLimit(callsAtOnce);
  }

  get isSlowed(): boolean {
    return this.limit < this.fullLimit;
  }

  /** Takes in a request that was sent at `sentMs`, and has just been answered from another process. */
  noteTrip(sentMs: number): void {
    if (this.#shortestTripMs <= nearMs) return;
    this.#shortestTripMs = Math.min(this.#shortestTripMs, this.#clock.monotonicMs() - sentMs);
    this.#trips += 1;
    if (this.#trips < leastTrips) return;
    const { isSlowed } = this;
    this.fullLimit = this.#callsAtOnce * Math.min(Math.max(1, Math.floor(this.#shortestTripMs / nearMs)), 8);
    this.#byWaits = isSlowed ? Math.min(this.#byWaits, this.fullLimit) : this.fullLimit;
    this.#byWay.value = isSlowed ? Math.min(this.#byWay.value, this.fullLimit) : this.fullLimit;
    this.limit = Math.min(this.#byWaits, this.#byWay.value);
  }

  /** `isTimed` is for a request that was work all the way, while calls waited. */
  noteAnswer(weight: number, sentMs: number, waitedMs: number, isTimed: boolean): void {
    if (sentMs < this.#fellAtMs) return;
    const round = this.#round;
    round.requests += 1;
    round.weight += weight;
    round.waitedMs += weight * waitedMs;
    if (isTimed) {
      round.timedWeight += weight;
      round.wayMs += weight * Math.max(0, this.#clock.monotonicMs() - sentMs - waitedMs);
    }
    if (round.weight < this.limit) return;
    const waitMs = round.waitedMs / round.weight;
    if (waitMs > targetWaitMs) this.#byWaits = this.limit * Math.max(0.25, Math.sqrt(targetWaitMs / waitMs));
    else this.#byWaits += Math.max(1, (this.#byWaits / 4) * (1 - waitMs / targetWaitMs));
    const least = Math.max(leastOnTheWay.weight, (leastOnTheWay.requests * round.weight) / round.requests);
    const wayMs = 2 * round.timedWeight < round.weight ? 0 : round.wayMs / round.timedWeight;
    const knownBaseMs = Number.isFinite(this.#shortestTripMs) ? this.#shortestTripMs : 0;
    this.#byWay.doubtBase();
    this.#byWay.judge(wayMs, { least, most: this.fullLimit, delayMs: wayDelayMs }, knownBaseMs);
    this.#endRound();
  }

  /** Takes in a store's refusal for overload. */
  noteRefusal(sentMs: number): void {
    if (sentMs < this.#fellAtMs) return;
    this.#byWaits = this.limit / 2;
    this.#endRound();
  }

  #endRound(): void {
    this.#round = newRound();
    this.#byWaits = Math.min(this.fullLimit, Math.max(leastLimit, this.#byWaits));
    const limit = Math.min(this.#byWaits, this.#byWay.value);
    if (limit < this.limit) this.#fellAtMs = this.#clock.monotonicMs();
    this.limit = limit;
  }
}

function newRound() {
  return { requests: 0, weight: 0, waitedMs: 0, timedWeight: 0, wayMs: 0 };
}
