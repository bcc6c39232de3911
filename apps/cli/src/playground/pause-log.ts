import type { PlaygroundEvent, PlaygroundOrder } from '@flotilla/console';

interface Event {
  readonly atMs: number;
  readonly order: PlaygroundOrder | undefined;
  pauseMs: number;
}

const mostEvents = 8;
/** An order that comes this soon after a write was sent can be what holds the write up. */
const inFlightMs = 500;
/** How long after an order a wait is still put down to that order. */
const effectMs = 30_000;
/** The shortest wait that is listed although no order explains it. */
const notableMs = 1_000;

/** The orders of a playground, each with the longest wait for a write that followed it. */
export class PauseLog {
  /** The newest first. */
  #events: readonly Event[] = [];
  /** The wait that goes on, with its event once it has one. */
  #wait: { readonly sinceMs: number; event?: Event | undefined } | undefined;

  noteOrder(order: PlaygroundOrder, atMs: number): void {
    this.#add({ atMs, order, pauseMs: 0 });
  }

  /** A write is sent. After a failed attempt, the wait of that attempt goes on. */
  beginWait(sinceMs: number): void {
    this.#wait ??= { sinceMs };
  }

  endWait(nowMs: number): void {
    this.#account(nowMs);
    this.#wait = undefined;
  }

  /** The events up to now, the newest first. */
  events(nowMs: number): PlaygroundEvent[] {
    const isStalled = nowMs - (this.#wait?.sinceMs ?? nowMs) > inFlightMs;
    if (isStalled) this.#account(nowMs);
    return this.#events.map((event) => ({ ...event, isWaiting: isStalled && event === this.#wait?.event }));
  }

  #account(nowMs: number): void {
    const wait = this.#wait;
    if (wait === undefined) return;
    const { sinceMs } = wait;
    const pauseMs = nowMs - sinceMs;
    wait.event ??= this.#events.find(({ atMs, order }) => {
      return order !== undefined && atMs <= sinceMs + inFlightMs && sinceMs - atMs <= effectMs;
    });
    if (wait.event === undefined && pauseMs >= notableMs) {
      wait.event = { atMs: sinceMs, order: undefined, pauseMs };
      this.#add(wait.event);
    }
    if (wait.event !== undefined) wait.event.pauseMs = Math.max(wait.event.pauseMs, pauseMs);
  }

  #add(event: Event): void {
    this.#events = [event, ...this.#events].sort((one, other) => other.atMs - one.atMs).slice(0, mostEvents);
  }
}
