// Measures the work that a client has given its database: the weight of the requests under way, less those that only wait.
//
// A store does not say that a request waits. Its leader may hang or have lost its majority, or the request may wait there for a lock.
// So a request is taken for stuck once it has been under way several times as long as the slowest that its destination has lately served.
// Under overload all answers are slow, and no request is stuck.
import { assert, Line, type Link } from '@flotilla/runtime';
import { RetryTurns } from '../retry-turns.ts';

/** A request is stuck after this many times the ticks of a slow answer, within these bounds. */
const patienceFactor = 3;
const leastPatienceTicks = 4;
const mostPatienceTicks = 20;
/**
 * Each stuck request lets this many younger ones to its destination pass for stuck at once. Thousands of stuck calls are then out of
 * the way after one period of patience, while a few leave the limit in force.
 */
const suspectsPerStuck = 32;

/** Serves requests that get stuck for the same reasons: one method of one region, or of the scheduler. */
export class Destination {
  /** The weight of the requests under way that are not stuck, and of those that are. */
  youngWeight = 0;
  stuckWeight = 0;
  /** The patience that slow answers have earned, as the tick at which it has shrunk to nothing. */
  patientUntilTick = 0;
  /** The tick at which a request was last served. */
  servedAtTick = Number.NEGATIVE_INFINITY;
  /** The monotonic time at which its store last told of a wait for admission, refused a request for overload, or served a write that had waited behind stuck ones. */
  crowdedAtMs = Number.NEGATIVE_INFINITY;
  readonly retries = new RetryTurns();

  get work(): number {
    return Math.max(0, this.youngWeight - suspectsPerStuck * this.stuckWeight);
  }
}

/** A request under way, with its retries. */
export interface OpenRequest {
  readonly destination: Destination;
  readonly weight: number;
  readonly startTick: number;
  /** Its link among the young requests, unless it is stuck or has ended. */
  state: Link<OpenRequest> | 'stuck' | 'ended';
}

/** The requests of one client. Their age is counted in ticks, so that a pause of the client's own process makes no request stuck. */
export class Workload {
  /** The scheduler's two destinations. */
  readonly timestamps = new Destination();
  readonly lookups = new Destination();
  /** The weight of all requests under way. */
  weight = 0;
  /** The part of `weight` that is work. Invariant: the sum of the destinations' `work`. */
  work = 0;
  /** The part of `weight` that is not stuck. */
  youngWeight = 0;
  readonly #destinations = new WeakMap<object, Map<string, Destination>>();
  readonly #young = new Line<OpenRequest>();
  readonly #onEnd: () => void;
  #tick = 0;

  /** `onEnd` hears of each request that ends. */
  constructor(onEnd: () => void) {
    this.#onEnd = onEnd;
  }

  /** `region` is the object in the client's cache, so the parts of a region that has split start afresh. */
  destinationOf(region: object, method: string): Destination {
    const known = this.#destinations.get(region)?.get(method);
    if (known !== undefined) return known;
    const destination = new Destination();
    this.#destinations.set(region, (this.#destinations.get(region) ?? new Map()).set(method, destination));
    return destination;
  }

  begin(destination: Destination, weight = 1): OpenRequest {
    const request: OpenRequest = { destination, weight, startTick: this.#tick, state: 'ended' };
    request.state = this.#young.add(request);
    this.#add(destination, weight, 0);
    return request;
  }

  /** `isServed` says that the request was carried out, and neither failed nor was answered with an obstacle such as a lock. */
  end(request: OpenRequest, isServed: boolean): void {
    const { destination, startTick, state, weight } = request;
    assert(state !== 'ended', 'a request ends once');
    request.state = 'ended';
    if (state === 'stuck') this.#add(destination, 0, -weight);
    else {
      this.#young.delete(state);
      this.#add(destination, -weight, 0);
    }
    if (isServed) {
      const patience = Math.min(patienceFactor * (this.#tick - startTick), mostPatienceTicks);
      destination.patientUntilTick = Math.max(destination.patientUntilTick, this.#tick + 2 * patience);
      destination.servedAtTick = this.#tick;
      destination.retries.wakeAll();
    }
    this.#onEnd();
  }

  /** Whether a destination still serves requests. Its stuck ones then wait for something of their own, such as a hot key. */
  isServing({ servedAtTick }: Destination): boolean {
    return this.#tick - servedAtTick < leastPatienceTicks;
  }

  /** Lets the requests age. */
  tick(): void {
    this.#tick += 1;
    for (let next = this.#young.oldest; next !== undefined;) {
      const link = next;
      next = link.newer;
      const { destination, startTick, weight } = link.item;
      const age = this.#tick - startTick;
      if (age < leastPatienceTicks) break;
      if (2 * age < destination.patientUntilTick - this.#tick) continue;
      this.#young.delete(link);
      link.item.state = 'stuck';
      this.#add(destination, -weight, weight);
    }
    assert(this.work >= 0 && this.work <= this.weight, 'work is a part of the requests under way');
    assert(this.work === 0 || this.#young.size > 0, 'a stuck request is no work');
  }

  #add(destination: Destination, young: number, stuck: number): void {
    this.work -= destination.work;
    destination.youngWeight += young;
    destination.stuckWeight += stuck;
    this.work += destination.work;
    this.youngWeight += young;
    this.weight += young + stuck;
  }
}
