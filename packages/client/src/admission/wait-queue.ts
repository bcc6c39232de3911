import { joinAbort, type Runtime, type TimerHandle } from '@flotilla/runtime';

/** Makes the errors of calls that end before they have begun. */
export interface AdmissionErrors {
  timeout(message: string): Error;
  cancelled(reason: unknown): Error;
  closed(): Error;
}

/** A call that asks for a place in the queue. */
export interface Arrival<Call> {
  readonly call: Call;
  readonly timeoutMs: number;
  /** By the monotonic clock. */
  readonly deadlineMs: number;
  readonly signal: AbortSignal | undefined;
  readonly errors: AdmissionErrors;
  /** Whether the call goes ahead of all calls that are not urgent. */
  readonly isUrgent: boolean;
}

interface Place<Call> {
  /** `undefined` once the wait has ended. */
  arrival: Arrival<Call> | undefined;
  /** `undefined` once the place has left its lane. */
  lane: Lane<Call> | undefined;
  older: Place<Call> | undefined;
  newer: Place<Call> | undefined;
  readonly slot: Slot<Call>;
  resolve: () => void;
  reject: (error: unknown) => void;
  unlisten: (() => void) | undefined;
}

interface Lane<Call> {
  oldest: Place<Call> | undefined;
  newest: Place<Call> | undefined;
}

/** The places whose deadlines are so close that they share a timer. */
interface Slot<Call> {
  readonly endMs: number;
  places: Place<Call>[];
  waiting: number;
  timer: TimerHandle | undefined;
}

/** A wait ends up to this much after its deadline, unless thousands end together. */
const slotMs = 4;

const refusalsPerTurn = 64;
/** The pause between two turns of refusals while other calls still wait to begin. */
const refusalPauseMs = 20;

const nothing = (): void => {};

/**
 * The calls that wait to begin, the oldest first. In an overload most of them only ever wait, so a wait has to cost far less than a call:
 * it has no timer of its own, and its error no stack.
 */
export class WaitQueue<Call> {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #urgent: Lane<Call> = { oldest: undefined, newest: undefined };
  readonly #ordinary: Lane<Call> = { oldest: undefined, newest: undefined };
  /** By `endMs`. Invariant: each has a place that still waits. */
  readonly #slots = new Map<number, Slot<Call>>();
  /** The slots whose time has come, each with its newest place first. Invariant: a refusal is due unless this is empty. */
  readonly #overdue: Slot<Call>[] = [];
  /** Since the latest refusals. */
  #arrivals = 0;
  /** The calls that have lost their places less those that have begun, since the queue was last empty. */
  #excess = 0;

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>) {
    this.#runtime = runtime;
  }

  get isEmpty(): boolean {
    return this.#ordinary.oldest === undefined && this.#urgent.oldest === undefined;
  }

  /** Whether most calls have waited in vain since the queue was last empty, so that there are at least twice as many as can be served. */
  get isOverrun(): boolean {
    return this.#excess > 0;
  }

  /** Resolves once `take` has returned the arrival. */
  join(arrival: Arrival<Call>): Promise<void> {
    return new Promise((resolve, reject) => {
      const lane = arrival.isUrgent ? this.#urgent : this.#ordinary;
      const slot = this.#slotOf(arrival.deadlineMs);
      const older = lane.newest;
      if (this.isEmpty) this.#excess = 0;
      const place: Place<Call> = { arrival, lane, older, newer: undefined, slot, resolve, reject, unlisten: undefined };
      if (older === undefined) lane.oldest = place;
      else older.newer = place;
      lane.newest = place;
      slot.places.push(place);
      slot.waiting += 1;
      this.#arrivals += 1;
      const { errors, signal } = arrival;
      if (signal === undefined) return;
      place.unlisten = joinAbort(signal, () => this.#end(place, errors.cancelled(signal.reason)));
    });
  }

  /** Ends the wait of the first call for which `canFinish` holds. The calls before it lose their places, and are left to their deadlines. */
  take(canFinish: (arrival: Arrival<Call>) => boolean): Arrival<Call> | undefined {
    while (true) {
      const place = this.#urgent.oldest ?? this.#ordinary.oldest;
      if (place?.arrival === undefined) return undefined;
      const { arrival } = place;
      this.#unlink(place);
      const begins = canFinish(arrival);
      this.#excess += begins ? -1 : 1;
      if (!begins) continue;
      this.#end(place, undefined);
      return arrival;
    }
  }

  /** Ends all waits with an error. Those that are overdue end by themselves. */
  close(): void {
    for (const place of [...this.#slots.values()].flatMap(({ places }) => places)) {
      if (place.arrival !== undefined) this.#end(place, place.arrival.errors.closed());
    }
  }

  #slotOf(deadlineMs: number): Slot<Call> {
    const endMs = Math.ceil(deadlineMs / slotMs) * slotMs;
    const known = this.#slots.get(endMs);
    if (known !== undefined) return known;
    const slot: Slot<Call> = { endMs, places: [], waiting: 0, timer: undefined };
    this.#slots.set(endMs, slot);
    if (!Number.isFinite(endMs)) return slot;
    const { clock, timers } = this.#runtime;
    slot.timer = timers.after(Math.max(0, endMs - clock.monotonicMs()), () => this.#expire(slot));
    return slot;
  }

  #expire(slot: Slot<Call>): void {
    // With no calls overdue, those that have come so far are no backlog.
    if (this.#overdue.length === 0) this.#arrivals = 0;
    this.#slots.delete(slot.endMs);
    slot.places.reverse();
    if (this.#overdue.push(slot) > 1) return;
    const timeoutMs = slot.places.find(({ arrival }) => arrival !== undefined)?.arrival?.timeoutMs ?? 0;
    this.#refuseOverdue(this.#runtime.clock.monotonicMs() + timeoutMs);
  }

  /**
   * Refuses a few overdue calls in each turn, and more than have come meanwhile. After a burst that the program took seconds to make,
   * refusing its first calls at full speed would use up the time of its last ones. So while calls still wait, the turns are rare until
   * `hurryAtMs`, by which the last calls of the burst have had their time.
   */
  #refuseOverdue(hurryAtMs: number): void {
    let left = refusalsPerTurn + 2 * this.#arrivals;
    this.#arrivals = 0;
    const { stackTraceLimit } = Error;
    // A stack would show only a timer, and take most of the time. `Reflect.set` does not throw where `Error` is frozen.
    Reflect.set(Error, 'stackTraceLimit', 0);
    while (left > 0 && this.#overdue.length > 0) {
      const place = this.#overdue[0]?.places.pop();
      if (place === undefined) this.#overdue.shift();
      if (place?.arrival === undefined) continue;
      this.#end(place, timeoutOf(place.arrival));
      left -= 1;
    }
    Reflect.set(Error, 'stackTraceLimit', stackTraceLimit);
    if (this.#overdue.length === 0) return;
    const { clock, timers } = this.#runtime;
    if (this.isEmpty || clock.monotonicMs() >= hurryAtMs) timers.defer(() => this.#refuseOverdue(hurryAtMs));
    else timers.after(refusalPauseMs, () => this.#refuseOverdue(hurryAtMs));
  }

  #end(place: Place<Call>, error: Error | undefined): void {
    const { reject, resolve, slot } = place;
    this.#unlink(place);
    place.unlisten?.();
    // The slot may live on, and must not keep what the call refers to.
    place.arrival = undefined;
    place.unlisten = undefined;
    place.resolve = nothing;
    place.reject = nothing;
    slot.waiting -= 1;
    if (slot.waiting === 0) {
      slot.timer?.cancel();
      if (this.#slots.get(slot.endMs) === slot) this.#slots.delete(slot.endMs);
    } else if (slot.timer === undefined && slot.places.length > 2 * slot.waiting) {
      // The slot of the calls without a deadline lasts as long as the overload.
      slot.places = slot.places.filter(({ arrival }) => arrival !== undefined);
    }
    if (error === undefined) resolve();
    else reject(error);
  }

  #unlink(place: Place<Call>): void {
    const { lane, newer, older } = place;
    if (lane === undefined) return;
    if (older === undefined) lane.oldest = newer;
    else older.newer = newer;
    if (newer === undefined) lane.newest = older;
    else newer.older = older;
    place.lane = undefined;
    place.older = undefined;
    place.newer = undefined;
  }
}

function timeoutOf({ errors, timeoutMs }: Arrival<unknown>): Error {
  const reason = "it waited for this client's earlier calls, of which there are more than the database can carry";
  return errors.timeout(`the call was not done within ${Math.round(timeoutMs)} ms: ${reason}`);
}
