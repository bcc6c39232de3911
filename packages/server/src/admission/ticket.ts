import { Line, type Link, type QueuedDeadline } from '@flotilla/runtime';

/**
 * The kinds of work that the admission controller counts, in their order. `finishing` ends what was begun, and never waits. `bulk` work
 * reads or changes many rows of a region.
 */
export type Rank = 'finishing' | 'write' | 'read' | 'bulk';

/** What a request asks of a store. */
export interface Demand {
  readonly rank: Rank;
  readonly regionId: number;
  /** A request on one small key weighs 1. */
  readonly weight: number;
  /** The memory that the request holds while it waits. */
  readonly bytes: number;
}

/** Why the admission controller has turned a request away. Nothing of the request was done. */
export type RefusalCause = 'backlog' | 'deadline' | 'memory' | 'gone';

/** The admission controller's answer to a request that does not begin. */
export interface Refusal {
  readonly cause: RefusalCause;
  readonly retryAfterMs: number;
}

/** The sender of a request that has to wait. One of `begin` and `refuse` is called, once, and neither throws. */
export interface Waiter {
  /** The longest wait that is of use to the sender. */
  readonly patienceMs: number;
  /** Whether the sender is a foreign client that sends all its calls at once, since it cannot be told to keep some back. */
  readonly isUnpaced?: boolean | undefined;
  /** Whether the sender has given up meanwhile. */
  readonly isGone?: (() => boolean) | undefined;
  readonly begin: (waitedMs: number) => void;
  readonly refuse: (refusal: Refusal) => void;
}

/**
 * - `outside`: the request has not begun.
 * - `working`: it counts against the limit.
 * - `stuck`: it has been under way for far longer than others. Its leader may have lost its majority, or its disk may hang.
 * - `aside`: it waits for another request or transaction, and so is no work.
 */
export type TicketState = 'outside' | 'working' | 'stuck' | 'aside' | 'ended';

/** What one client has in one work queue. */
export class Share {
  /** The weight of its requests that are working or stuck. */
  underWay = 0;
  /** Its waiting requests, by region. */
  readonly lanes = new Map<number, Lane>();
  /** The lanes whose regions take requests, the next first. */
  readonly open = new Line<Lane>();
  /** Its link among the shares that have an open lane. */
  link: Link<Share> | undefined;
  /** When one of its requests was last refused for a long backlog. */
  overloadedAtMs = Number.NEGATIVE_INFINITY;
}

/** The requests of one client that wait for one region, in their order. */
export interface Lane {
  readonly share: Share;
  readonly regionId: number;
  /** Since when requests have been waiting in it without a break. */
  readonly sinceMs: number;
  readonly tickets: Line<Ticket>;
  /** The requests that have begun from it. */
  begun: number;
  /** Its link among the share's open lanes. */
  link: Link<Lane> | undefined;
}

/** What changes a ticket's state. */
export interface TicketIssuer {
  wait(ticket: Ticket, waiter: Waiter): void;
  drop(ticket: Ticket): void;
  leave(ticket: Ticket, state: 'aside' | 'ended'): void;
}

/** One request, from its arrival to its answer. The fields that can change belong to its work queue. */
export class Ticket {
  readonly demand: Demand;
  readonly share: Share;
  state: TicketState = 'outside';
  /** Its link in its lane while it waits, and among the working tickets afterwards. */
  link: Link<Ticket> | undefined;
  wait:
    | { waiter: Waiter; lane: Lane; sinceMs: number; begunBefore: number; deadline: QueuedDeadline<Ticket> }
    | undefined;
  startTick = 0;
  /** When it began, if it had to wait. */
  startMs: number | undefined;
  readonly #issuer: TicketIssuer;

  constructor(issuer: TicketIssuer, share: Share, demand: Demand) {
    this.#issuer = issuer;
    this.share = share;
    this.demand = demand;
  }

  /** Whether the request may begin at once. If not, its sender has to call `awaitTurn`. */
  get isIn(): boolean {
    return this.state !== 'outside';
  }

  awaitTurn(waiter: Waiter): void {
    this.#issuer.wait(this, waiter);
  }

  /** The sender has given up. A request that still waits is refused, and one that has begun goes on. */
  drop(): void {
    this.#issuer.drop(this);
  }

  /** The request now waits for a latch, a lock or a reservation. */
  setAside(): void {
    if (this.state === 'working' || this.state === 'stuck') this.#issuer.leave(this, 'aside');
  }

  /** A request that has begun has its answer. */
  end(): void {
    this.#issuer.leave(this, 'ended');
  }
}
