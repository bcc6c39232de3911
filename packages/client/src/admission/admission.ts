// A database that is given more calls than it can carry would advance all of them in step, until they meet their deadlines together and
// none has finished. So a client begins a call only while the database has less work from it than its `Pace` allows. Further calls wait
// here, and those that could no longer finish are refused.
//
// Only requests are work, and only while they are being served (see `Workload`). A call holds no place, so a call that waits for a lock,
// for its turn or for the program's own function has nothing to give up.
//
// Invariants:
// - A call waits only for what it needs: for work to end, or, if it is a single write, behind the stuck requests of its region or scheduler.
//   The only waiting write to a key passes stuck requests while its region still serves others.
// - A call that waits here holds no lock and has no request under way. So nothing waits for it but its caller.
// - The single writes to a key begin in the order of their calls, unless their region splits or merges while it is stuck.
// - While a call waits, a tick is due. So the wait ends even if no request does.

import { keyText } from '@flotilla/region';
import { assert, isAbortSignal, Line, type TimerHandle } from '@flotilla/runtime';
import { during } from '../observe/call-record.ts';
import type { RegionCallOptions } from '../region-request.ts';
import { AdmittedCall } from './admitted-call.ts';
import { BurstLines } from './burst-lines.ts';
import { Pace } from './pace.ts';
import { RetryBudget } from './retry-budget.ts';
import { type AdmissionErrors, type Waiter, WaitQueue, type WaitQueueOptions } from './wait-queue.ts';
import { type Destination, Workload } from './workload.ts';

/** The settings of an `Admission`. */
export interface AdmissionOptions extends Omit<WaitQueueOptions, 'onResize'> {
  /** The full limit of work, in requests on single keys. */
  readonly callsAtOnce: number;
  /** The timeout of a call that has none of its own. */
  readonly timeoutMs: number;
  /** Hears of each call that has to wait. */
  readonly onCallWaits?: (() => void) | undefined;
  /** The destination of single writes to a key of the cluster, if the key's region is known. */
  readonly writesTo?: ((key: Uint8Array) => Destination | undefined) | undefined;
}

/** What admission has to know of a call. */
export interface CallKind {
  /**
   * Each kind has lines of its own. `nearby` reads need no leader, and so do not stand behind reads that wait for one. `others` are the calls
   * that may run the program's code, or have many steps.
   */
  readonly line: 'reads' | 'nearby' | 'writes' | 'others';
  /** Gives the key of the cluster that a single write goes to. */
  readonly key?: () => Uint8Array;
  /** Whether a single write would have to ask the scheduler first. */
  readonly needsScheduler?: () => boolean;
  /** Whether the call counts by its requests alone: it is one request, or the program makes further ones after it, as with a snapshot. */
  readonly isRequestsOnly?: boolean;
}

/** What a client reports among a database's metrics. */
export interface AdmissionStats {
  readonly limit: number;
  readonly waiting: number;
  /** The calls that have begun after a wait, and the sum of their waits. */
  readonly waited: number;
  readonly waitedMs: number;
  /** The calls that were refused for overload. */
  readonly refused: number;
}

type WaitingCall = Waiter<{ readonly admitted: AdmittedCall; readonly kind: CallKind }>;

const tickMs = 50;
/** Calls begin after this many ticks in any case, so that the requests of long calls cannot keep new ones out for good. */
const mostIdleTicks = 10;
/** One call in so many is the one that has waited longest. */
const oldestEvery = 8;
/** A call that has waited begins only with this much time left, and that of three rounds, or else with half of its timeout. */
const leastNeededMs = 500;
const otherCall: CallKind = { line: 'others' };

/** Admits the calls of one client. */
export class Admission {
  /** Every request of the client has to be entered here. */
  readonly workload = new Workload(() => this.#admitSoon());
  readonly retryBudget: RetryBudget;
  readonly #options: AdmissionOptions;
  readonly #pace: Pace;
  readonly #queue: WaitQueue<WaitingCall['call']>;
  readonly #lines: Record<CallKind['line'], BurstLines<WaitingCall>>;
  #turn = 0;
  /** The writes that have left their line because their region's writes are stuck. They are older than the writes to their keys that have not. */
  readonly #behindStuck = new Map<Destination, Line<WaitingCall>>();
  /** The weight of the calls that have begun and not ended. Below the limit there is no burst, however many requests they make. */
  #running = 0;
  #begunCalls = 0;
  #waitingCalls = 0;
  #waitedMs = 0;
  #refusedCalls = 0;
  #refusedAtMs = Number.NEGATIVE_INFINITY;
  /** In a round, waiting calls of the limit's weight begin. By Little's law, a call takes about as long as a round. */
  #round = { startMs: 0, weight: 0, lastMs: 0, usualMs: 0 };
  #idleTicks = 0;
  #tick: TimerHandle | undefined;
  #isTurnDue = false;
  #isClosed = false;

  constructor(options: AdmissionOptions) {
    this.#options = options;
    this.#pace = new Pace(options.callsAtOnce, options.runtime.clock);
    this.retryBudget = new RetryBudget(2 * options.callsAtOnce, options.runtime.clock);
    const lines = () => new BurstLines<WaitingCall>(options.callsAtOnce);
    this.#lines = { reads: lines(), nearby: lines(), writes: lines(), others: lines() };
    this.#queue = this.createWaitQueue();
  }

  /** Whether calls wait to begin. */
  get isCrowded(): boolean {
    return this.#queue.size > 0;
  }

  /** Whether the database is so crowded that the client begins fewer calls than it could. */
  get isSlowed(): boolean {
    return this.#pace.isSlowed;
  }

  /** Whether a call of any kind would begin at once. */
  get hasRoom(): boolean {
    return !this.isCrowded && this.#running + this.workload.weight < this.#limit;
  }

  /** Runs a call when there is room for it, which is mostly at once. Rejects with one of `errors` if the call ends before that. */
  run<Result>(
    weight: number,
    limits: RegionCallOptions | undefined,
    errors: AdmissionErrors,
    work: (call: AdmittedCall) => Promise<Result>,
    kind: CallKind = otherCall,
  ): Promise<Result> {
    const admitted = new AdmittedCall(weight);
    const load = kind.isRequestsOnly === true ? this.workload.weight : this.#running;
    if ((!this.isCrowded && load < this.#limit) || !this.#mayWait(limits)) {
      if (kind.isRequestsOnly !== true) this.#running += weight;
      return this.#perform(admitted, kind, work);
    }
    const nowMs = this.#options.runtime.clock.monotonicMs();
    const { signal, sinceMs = nowMs, timeoutMs = this.#options.timeoutMs } = limits ?? {};
    const lines = this.#lines[kind.line];
    const refusal = this.#queue.turnAway(this.#weightAhead(lines, weight), weight, timeoutMs, errors);
    if (refusal !== undefined) return during('admission', refusal);
    if (!this.isCrowded) this.#round = { startMs: nowMs, weight: 0, lastMs: 0, usualMs: 0 };
    admitted.sinceMs = sinceMs;
    const arrival = {
      call: { admitted, kind },
      weight,
      timeoutMs,
      arrivedAtMs: nowMs,
      deadlineMs: sinceMs + timeoutMs,
      errors,
    };
    const name = kind.key && keyText(kind.key());
    const turn = this.#queue.join(lines.join(this.#turn, name), arrival, signal);
    this.#options.onCallWaits?.();
    this.#tickSoon();
    this.#admitSoon();
    if (name !== undefined) {
      const leave = (): void => lines.leave(name);
      turn.then(leave, leave);
    }
    return during('admission', turn).then(() => {
      const result = this.#perform(admitted, kind, work);
      const { wasStuckAt } = admitted;
      if (wasStuckAt === undefined) return result;
      // If this write succeeds, its region is slow and not down. That is the only sign of a crowd at a hot key, which no store reports.
      return result.then((value) => {
        this.noteCrowd(wasStuckAt);
        return value;
      });
    });
  }

  /** Takes in a request that was sent at `sentMs`, by the monotonic clock, and has just been answered. */
  noteTrip(sentMs: number): void {
    this.#pace.noteTrip(sentMs);
  }

  /** Takes in a store's answer to a request that was sent at `sentMs`, and has waited there for `waitedMs`. */
  noteAnswer(weight: number, sentMs: number, waitedMs: number, wasWork: boolean): void {
    this.retryBudget.noteServed();
    this.#pace.noteAnswer(weight, sentMs, waitedMs, wasWork && this.isCrowded);
  }

  /** Takes in that a store has refused a request for overload. */
  noteStoreRefusal(sentMs: number): void {
    this.#pace.noteRefusal(sentMs);
  }

  /** Takes in that requests reach a destination faster than it serves them. `Destination.crowdedAtMs` lists the signs. */
  noteCrowd(destination: Destination): void {
    destination.crowdedAtMs = this.#options.runtime.clock.monotonicMs();
  }

  /** Whether a call was refused for overload after this monotonic time. */
  hasRefusedSince(sinceMs: number): boolean {
    return this.#refusedAtMs >= sinceMs;
  }

  /** Counts calls that have ended with an error of overload. Only if they are evidence of it does `hasRefusedSince` tell of them. */
  noteRefused(calls: number, isEvidence = true): void {
    if (isEvidence) this.#refusedAtMs = this.#options.runtime.clock.monotonicMs();
    this.#refusedCalls += calls;
    this.#options.onRefused?.(calls);
  }

  /** A queue for calls that wait elsewhere before they ask here. Its waits have the same bounds, and count in the stats. */
  createWaitQueue<Call>(): WaitQueue<Call> {
    const { maxWaitMs, runtime } = this.#options;
    const onResize = (change: number): void => {
      this.#waitingCalls += change;
    };
    return new WaitQueue({ runtime, maxWaitMs, onResize, onRefused: (calls) => this.noteRefused(calls, calls > 0) });
  }

  stats(): AdmissionStats {
    return {
      limit: Math.ceil(this.#limit),
      waiting: this.#waitingCalls,
      waited: this.#begunCalls,
      waitedMs: this.#waitedMs,
      refused: this.#refusedCalls,
    };
  }

  /** Ends the waits. Later calls do not wait, so that their client refuses them. */
  close(): void {
    this.#isClosed = true;
    this.#tick?.cancel();
    this.#queue.close();
  }

  get #limit(): number {
    return this.#pace.limit;
  }

  /** The weight that may begin. While stores are crowded, a request that is slow is no sign that those behind it are stuck. */
  get #room(): number {
    return this.#limit - (this.isSlowed ? this.workload.youngWeight : this.workload.work);
  }

  /** The least weight that has to be served before a new call begins. The next round is left out, so that a line is never too short to fill it. */
  #weightAhead(lines: BurstLines<WaitingCall>, weight: number): number {
    return Math.min(lines.size * weight, this.#queue.backlog.weight) - this.#limit;
  }

  /** False for a call that its client will refuse, or that asks for one attempt at once. */
  #mayWait(limits: RegionCallOptions | undefined): boolean {
    const { signal, timeoutMs = this.#options.timeoutMs } = limits ?? {};
    if (this.#isClosed || typeof timeoutMs !== 'number' || !(timeoutMs > 0)) return false;
    return signal === undefined || (isAbortSignal(signal) && !signal.aborted);
  }

  #perform<Result>(call: AdmittedCall, kind: CallKind, work: (call: AdmittedCall) => Promise<Result>): Promise<Result> {
    let result: Promise<Result>;
    try {
      result = work(call);
    } catch (error) {
      result = Promise.reject(error);
    }
    if (kind.isRequestsOnly === true)
      return call.sinceMs === undefined ? result : result.catch((error: unknown) => rethrow(call, error));
    return result.then(
      (value) => {
        this.#finish(call);
        return value;
      },
      (error: unknown) => {
        this.#finish(call);
        return rethrow(call, error);
      },
    );
  }

  #finish({ weight }: AdmittedCall): void {
    this.#running -= weight;
    assert(this.#running >= 0, 'a call ends once');
    this.#admitSoon();
  }

  /** Waits for the end of the turn, by which the running calls have made their next requests, and lets the new calls share requests. */
  #admitSoon(): void {
    if (this.#isTurnDue || !this.isCrowded) return;
    this.#isTurnDue = true;
    this.#options.runtime.timers.defer(() => {
      this.#isTurnDue = false;
      this.#turn += 1;
      this.#admit(this.#room);
    });
  }

  /** Begins calls up to the weight `room`. They make their first requests before the next turn, which then sees what work they are. */
  #admit(room: number): void {
    const nowMs = this.#options.runtime.clock.monotonicMs();
    let left = room;
    while (left > 0 || this.#running < this.#limit) {
      const waiter = this.#next(left > 0);
      if (waiter === undefined) {
        if (left > 0 && this.isCrowded) this.#queue.backlog.noteStarved();
        break;
      }
      const { admitted, kind } = waiter.call;
      const neededMs = Math.min(Math.max(leastNeededMs, 3 * this.#round.usualMs), waiter.timeoutMs / 2);
      if (waiter.deadlineMs - nowMs <= neededMs) {
        this.#queue.giveUp(waiter, waiter.stuckAt === undefined ? 'hopeless' : 'outage');
        continue;
      }
      if (kind.isRequestsOnly !== true) this.#running += admitted.weight;
      left -= admitted.weight;
      this.#noteBegun(admitted.weight, nowMs);
      admitted.waitedMs = nowMs - waiter.arrivedAtMs;
      admitted.wasStuckAt = waiter.stuckAt;
      this.#waitedMs += admitted.waitedMs;
      this.#queue.take(waiter, nowMs);
      waiter.resolve();
    }
    if (left < room) this.#admitSoon();
    assert(!this.isCrowded || this.#tick !== undefined, 'a tick is due while a call waits');
  }

  /**
   * The call to begin next. The kind with the fewest waiting calls mostly goes first, so that a burst of one kind hardly delays other calls, among
   * them those that its own transactions make. Within a kind, the shortest line and the earliest take turns.
   */
  #next(hasRoomForRequests: boolean): WaitingCall | undefined {
    const isOldestDue = this.#begunCalls % oldestEvery === 0;
    const isShortestDue = this.#begunCalls % 2 === 1;
    const rankOf = ({ call, line }: WaitingCall): number => {
      if (isOldestDue) return call.admitted.sinceMs ?? 0;
      return Math.max(line?.size ?? 0, isShortestDue ? 0 : this.#lines[call.kind.line].size);
    };
    const { nearby, others, reads } = this.#lines;
    let next: WaitingCall | undefined;
    const consider = (first: WaitingCall | undefined): void => {
      if (first === undefined || (first.call.kind.isRequestsOnly === true && !hasRoomForRequests)) return;
      if (next === undefined || rankOf(first) < rankOf(next)) next = first;
    };
    // Thousands of writes that waited for the scheduler would all be sent at once when it returns.
    const isSchedulerStuck = this.#isStuck(this.workload.timestamps);
    for (const line of reads.lines) consider(line.oldest?.item);
    for (const line of nearby.lines) consider(line.oldest?.item);
    for (const write of this.#nextWrites())
      if (!isSchedulerStuck || write?.call.kind.needsScheduler?.() !== true) consider(write);
    for (const line of others.lines) consider(line.oldest?.item);
    return next;
  }

  /** The writes of which one may begin next. More writes to a region that serves none would only end with unknown outcomes. */
  #nextWrites(): (WaitingCall | undefined)[] {
    // The later lines come first, so that their writes do not stand behind a burst when a region is stuck.
    const latestFirst = this.#lines.writes.lines.toReversed();
    const firsts = latestFirst.map((line) => this.#firstFree(line)).reverse();
    for (const [destination, line] of this.#behindStuck) {
      if (this.#isStuck(destination)) continue;
      const first = this.#firstFree(line);
      if (first !== undefined) return [first, ...firsts.filter((write) => this.#isLone(write))];
      this.#behindStuck.delete(destination);
    }
    return firsts;
  }

  /** Whether no other write to a write's key is waiting, so that the write can overtake none. */
  #isLone(write: WaitingCall | undefined): boolean {
    const key = write?.call.kind.key?.();
    return key !== undefined && this.#lines.writes.writesTo(keyText(key)) === 1;
  }

  /** Moves the first writes of a line behind the stuck writes of their regions, and returns the first that is left. */
  #firstFree(line: Line<WaitingCall>): WaitingCall | undefined {
    while (line.oldest !== undefined) {
      const waiter = line.oldest.item;
      const key = this.workload.weight > this.workload.work ? waiter.call.kind.key?.() : undefined;
      const destination = key && this.#options.writesTo?.(key);
      if (destination === undefined || !this.#isStuck(destination)) return waiter;
      // The stuck writes of a region that serves stand in line for hot keys, which a lone write to another key does not need.
      if (this.workload.isServing(destination) && this.#isLone(waiter)) return waiter;
      const behind = this.#behindStuck.getOrInsertComputed(destination, () => new Line());
      this.#queue.putBehindStuck(waiter, behind, destination);
    }
    return undefined;
  }

  #isStuck({ stuckWeight, youngWeight }: Destination): boolean {
    return stuckWeight > 0 && stuckWeight + youngWeight >= this.#pace.fullLimit;
  }

  #noteBegun(weight: number, nowMs: number): void {
    this.#begunCalls += 1;
    this.#idleTicks = 0;
    this.#round.weight += weight;
    if (this.#round.weight < this.#limit) return;
    const lastMs = nowMs - this.#round.startMs;
    // The shorter of two, so that a single stall does not count.
    this.#round = { startMs: nowMs, weight: 0, lastMs, usualMs: Math.min(lastMs, this.#round.lastMs) };
  }

  #tickSoon(): void {
    if (this.#tick !== undefined) return;
    this.#tick = this.#options.runtime.timers.after(tickMs, () => {
      this.#tick = undefined;
      this.workload.tick();
      const lines = Object.values(this.#lines).flatMap((kind) => kind.lines);
      this.#queue.review(lines, this.#options.runtime.clock.monotonicMs());
      this.#idleTicks = this.isCrowded ? this.#idleTicks + 1 : 0;
      if (!this.isCrowded) return;
      this.#tickSoon();
      if (this.#idleTicks >= mostIdleTicks) this.#admit(Math.max(this.#limit / 4, this.#room));
      else this.#admitSoon();
    });
    // The requests under way keep the process alive.
    this.#tick.keepAlive?.(false);
  }
}

function rethrow({ explainer, waitedMs }: AdmittedCall, error: unknown): never {
  throw explainer === undefined ? error : explainer.explainFailure(error, waitedMs);
}
