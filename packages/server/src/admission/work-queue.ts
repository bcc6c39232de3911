import {
  assert,
  DeadlineQueue,
  DelayLimit,
  type LimitBounds,
  Line,
  type Link,
  type Runtime,
  type TimerHandle,
} from '@flotilla/runtime';
import { FairQueue } from './fair-queue.ts';
import { Round } from './round.ts';
import { type Demand, type RefusalCause, type Share, Ticket, type TicketIssuer, type Waiter } from './ticket.ts';
import { backlogMs, noteRefusal, waitBoundsOf, wouldWaitInVain } from './wait-bounds.ts';

/** The settings of a `WorkQueue`. */
export interface WorkQueueRule extends LimitBounds {
  /** The limit at the start. */
  readonly first: number;
  /** A region takes no more requests while this weight of its requests is stuck. */
  readonly stuckPerRegion: number;
  /** The bounds of the requests that wait. */
  readonly mostWaiting: number;
  readonly mostWaitingBytes: number;
}

/** What a work queue has to do with the rest of its admission controller. */
export interface WorkQueueHooks {
  /** Whether other work goes first now, so that only the least limit holds. */
  readonly givesWay?: () => boolean;
  /** Hears of each request that is refused while its caller still waits. */
  readonly onRefusal?: () => void;
}

/** What a work queue reports among the store's metrics. */
export interface WorkQueueStats {
  /** The weight that may be under way, and the weight that is. */
  readonly limit: number;
  readonly working: number;
  readonly waiting: number;
  readonly waitingBytes: number;
  /** The requests that have begun after a wait, and the sum of their waits. */
  readonly waited: number;
  readonly waitedMs: number;
  readonly refused: Readonly<Record<RefusalCause, number>>;
}

const tickMs = 50;
/** A request is stuck after this many times the usual time, within these bounds of ticks. */
const patienceFactor = 4;
const leastPatienceTicks = 4;
const mostPatienceTicks = 40;
/** The stuck weight of all regions is at most that of so many closed ones, which bounds the memory behind a disk that hangs. */
const mostStuckRegions = 128;

/**
 * Admits one kind of work up to its `DelayLimit`, and keeps the rest waiting in a `FairQueue`.
 *
 * A request counts until the end of the turn in which it is answered. So the limit also bounds the turns of requests that are answered at
 * once, and raft's messages are read in between. Ages are counted in ticks, which run only while requests wait.
 *
 * Invariants:
 * - The requests of one client to one region begin in their order, except for those that never wait.
 * - While a request waits, a tick is due, and its deadline is armed.
 */
export class WorkQueue implements TicketIssuer {
  readonly #rule: WorkQueueRule;
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #hooks: WorkQueueHooks;
  readonly #limit: DelayLimit;
  /** Of the requests that had to wait, since only those tell whether the limit is right. */
  readonly #round = new Round();
  #usualMs = 0;
  readonly #queue = new FairQueue();
  readonly #deadlines: DeadlineQueue<Ticket>;
  /** The oldest first. */
  readonly #working = new Line<Ticket>();
  #workingWeight = 0;
  /** The weight that has ended in this turn. */
  #endedWeight = 0;
  readonly #stuckByRegion = new Map<number, number>();
  #stuckWeight = 0;
  #ticks = 0;
  #tick: TimerHandle | undefined;
  #isTurnEndDue = false;
  #waitingBytes = 0;
  #waited = 0;
  #waitedMs = 0;
  readonly #refused = { backlog: 0, deadline: 0, memory: 0, gone: 0 };

  constructor(rule: WorkQueueRule, runtime: Pick<Runtime, 'clock' | 'timers'>, hooks: WorkQueueHooks = {}) {
    this.#rule = rule;
    this.#runtime = runtime;
    this.#hooks = hooks;
    this.#limit = new DelayLimit(rule.first);
    this.#deadlines = new DeadlineQueue(runtime, (ticket) => this.#refuse(ticket, 'deadline'));
  }

  /** Whether requests wait for room. */
  get isCrowded(): boolean {
    return this.#queue.hasOpenLane;
  }

  /** Whether a request of any client would begin at once. */
  hasRoomFor(regionId: number): boolean {
    return !this.#queue.hasOpenLane && this.#hasRoom() && !this.#queue.isClosed(regionId);
  }

  /** Counts work that has ended in this turn, with a ticket or without. */
  noteEnded(weight: number): void {
    this.#endedWeight += weight;
    // Far below the limit, the end of a turn is not worth a callback.
    if (this.#queue.size > 0 || 4 * this.#endedWeight >= this.#limit.value) this.#endTurnSoon();
  }

  /** The ticket of a request, which has begun if there is room for it. */
  enter(share: Share, demand: Demand): Ticket {
    const ticket = new Ticket(this, share, demand);
    if (this.hasRoomFor(demand.regionId) || demand.rank === 'finishing' || this.#passesAsLight(share))
      this.#begin(ticket);
    return ticket;
  }

  /** See `Tenant.isTurnedAway`. */
  turnsAway(share: Share, regionId: number): boolean {
    const lane = share.lanes.get(regionId);
    if (lane === undefined) return false;
    const nowMs = this.#runtime.clock.monotonicMs();
    if (!wouldWaitInVain(lane, nowMs)) return false;
    share.overloadedAtMs = nowMs;
    this.#refused.backlog += 1;
    this.#hooks.onRefusal?.();
    return true;
  }

  wait(ticket: Ticket, waiter: Waiter): void {
    assert(ticket.state === 'outside' && ticket.wait === undefined, 'only a request that has not begun waits, once');
    const { demand, share } = ticket;
    const sinceMs = this.#runtime.clock.monotonicMs();
    const lane = share.lanes.get(demand.regionId);
    const { mostAheadMs, patienceMs } = waitBoundsOf(waiter, share, lane, sinceMs);
    const aheadMs = sinceMs - (lane?.tickets.oldest?.item.wait?.sinceMs ?? sinceMs);
    const { mostWaiting, mostWaitingBytes } = this.#rule;
    const fullness = Math.max(this.#queue.size / mostWaiting, this.#waitingBytes / mostWaitingBytes);
    if (aheadMs > mostAheadMs) this.#turnAway(ticket, waiter, 'backlog', aheadMs);
    // Half of the room is kept for clients that have nothing waiting.
    else if (fullness >= (share.lanes.size > 0 ? 0.5 : 1)) this.#turnAway(ticket, waiter, 'memory', aheadMs);
    else {
      const deadline = this.#deadlines.add(ticket, sinceMs + patienceMs);
      ticket.wait = {
        waiter,
        lane: this.#queue.add(ticket, sinceMs),
        sinceMs,
        begunBefore: lane?.begun ?? 0,
        deadline,
      };
      this.#waitingBytes += demand.bytes;
      this.#tickSoon();
      this.#endTurnSoon();
    }
  }

  drop(ticket: Ticket): void {
    if (ticket.wait !== undefined) this.#refuse(ticket, 'gone');
  }

  leave(ticket: Ticket, next: 'aside' | 'ended'): void {
    const { demand, share, startMs, state } = ticket;
    const { regionId, weight } = demand;
    assert(state !== 'outside' && state !== 'ended', 'a request ends once, after it has begun');
    ticket.state = next;
    if (state === 'aside') return;
    share.underWay -= weight;
    if (state === 'stuck') this.#addStuck(regionId, -weight);
    else this.#stopCounting(ticket);
    this.noteEnded(weight);
    if (startMs === undefined || next === 'aside') return;
    this.#round.noteEnd(weight, startMs);
    this.#endTurnSoon();
  }

  stats(): WorkQueueStats {
    return {
      limit: Math.ceil(this.#limit.value),
      working: this.#workingWeight,
      waiting: this.#queue.size,
      waitingBytes: this.#waitingBytes,
      waited: this.#waited,
      waitedMs: this.#waitedMs,
      refused: { ...this.#refused },
    };
  }

  get #currentLimit(): number {
    return this.#hooks.givesWay?.() === true ? this.#rule.least : this.#limit.value;
  }

  #hasRoom(limit = this.#currentLimit): boolean {
    const isTooMuchStuck = this.#stuckWeight >= mostStuckRegions * this.#rule.stuckPerRegion;
    return this.#workingWeight + this.#endedWeight < limit && !isTooMuchStuck;
  }

  /** A client that has nothing here need not wait until the requests of others end. */
  #passesAsLight(share: Share): boolean {
    return share.underWay === 0 && share.lanes.size === 0 && this.#hasRoom(2 * this.#currentLimit);
  }

  #begin(ticket: Ticket): void {
    ticket.state = 'working';
    ticket.startTick = this.#ticks;
    ticket.link = this.#working.add(ticket);
    ticket.share.underWay += ticket.demand.weight;
    this.#workingWeight += ticket.demand.weight;
  }

  #stopCounting(ticket: Ticket): void {
    this.#working.delete(ticket.link as Link<Ticket>);
    ticket.link = undefined;
    this.#workingWeight -= ticket.demand.weight;
  }

  #endTurnSoon(): void {
    if (this.#isTurnEndDue) return;
    this.#isTurnEndDue = true;
    this.#runtime.timers.defer(() => {
      this.#isTurnEndDue = false;
      this.#endedWeight = 0;
      const nowMs = this.#runtime.clock.monotonicMs();
      const meanMs = this.#round.finish(this.#limit.value, nowMs);
      if (meanMs !== undefined) this.#limit.judge(meanMs, this.#rule);
      this.#usualMs = meanMs ?? this.#usualMs;
      const limit = this.#currentLimit;
      this.#queue.serve(
        limit,
        () => this.#hasRoom(limit),
        (ticket) => this.#letIn(ticket, nowMs),
      );
      assert(this.#queue.size === 0 || this.#tick !== undefined, 'a tick is due while a request waits');
    });
  }

  #letIn(ticket: Ticket, nowMs: number): void {
    if (ticket.wait?.waiter.isGone?.() === true) {
      this.#refuse(ticket, 'gone');
      return;
    }
    const { lane, sinceMs, waiter } = this.#endWait(ticket);
    lane.begun += 1;
    this.#waited += 1;
    this.#waitedMs += nowMs - sinceMs;
    ticket.startMs = nowMs;
    this.#begin(ticket);
    waiter.begin(nowMs - sinceMs);
  }

  #refuse(ticket: Ticket, cause: RefusalCause): void {
    const { sinceMs, waiter } = this.#endWait(ticket);
    this.#turnAway(ticket, waiter, cause, this.#runtime.clock.monotonicMs() - sinceMs);
  }

  /** A backlog takes about as long to pass as its oldest request has waited. */
  #turnAway(ticket: Ticket, waiter: Waiter, cause: RefusalCause, waitedMs: number): void {
    ticket.state = 'ended';
    this.#refused[cause] += 1;
    if (cause !== 'gone') {
      noteRefusal(ticket.share, waitedMs, this.#runtime.clock.monotonicMs());
      this.#hooks.onRefusal?.();
    }
    waiter.refuse({ cause, retryAfterMs: Math.ceil(Math.min(backlogMs, Math.max(tickMs, waitedMs))) });
  }

  #endWait(ticket: Ticket): NonNullable<Ticket['wait']> {
    const { wait } = ticket;
    assert(wait !== undefined, 'a wait ends once');
    ticket.wait = undefined;
    this.#queue.delete(ticket, wait.lane);
    this.#deadlines.delete(wait.deadline);
    this.#waitingBytes -= ticket.demand.bytes;
    return wait;
  }

  #tickSoon(): void {
    if (this.#tick !== undefined) return;
    this.#tick = this.#runtime.timers.after(tickMs, () => {
      this.#tick = undefined;
      if (this.#queue.size === 0) return;
      this.#ticks += 1;
      this.#findStuck();
      this.#tickSoon();
      this.#endTurnSoon();
    });
    this.#tick.keepAlive?.(false);
  }

  #findStuck(): void {
    const usualTicks = (patienceFactor * this.#usualMs) / tickMs;
    const youngFrom = this.#ticks - Math.min(mostPatienceTicks, Math.max(leastPatienceTicks, usualTicks));
    for (let link = this.#working.oldest; link !== undefined; link = this.#working.oldest) {
      const ticket = link.item;
      if (ticket.startTick > youngFrom) return;
      this.#stopCounting(ticket);
      ticket.state = 'stuck';
      this.#addStuck(ticket.demand.regionId, ticket.demand.weight);
    }
  }

  #addStuck(regionId: number, weight: number): void {
    const stuck = (this.#stuckByRegion.get(regionId) ?? 0) + weight;
    this.#stuckWeight += weight;
    if (stuck > 0) this.#stuckByRegion.set(regionId, stuck);
    else this.#stuckByRegion.delete(regionId);
    if (stuck >= this.#rule.stuckPerRegion) this.#queue.close(regionId);
    else this.#queue.open(regionId);
  }
}
