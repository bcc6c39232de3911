import { Line, type Link } from '@flotilla/runtime';
import type { Lane, Share, Ticket } from './ticket.ts';

/**
 * The requests that wait in one work queue. Clients take turns, and so do the regions of one client.
 *
 * Invariants: a lane exists only while it has tickets; it is either open or closed with its region; a share is listed exactly while it has
 * an open lane.
 */
export class FairQueue {
  size = 0;
  readonly #shares = new Line<Share>();
  /** The closed regions, with their lanes. */
  readonly #closed = new Map<number, Set<Lane>>();

  /** Whether a request waits that could begin. */
  get hasOpenLane(): boolean {
    return this.#shares.size > 0;
  }

  isClosed(regionId: number): boolean {
    return this.#closed.size > 0 && this.#closed.has(regionId);
  }

  add(ticket: Ticket, nowMs: number): Lane {
    const { share } = ticket;
    const { regionId } = ticket.demand;
    let lane = share.lanes.get(regionId);
    if (lane === undefined) {
      lane = { share, regionId, sinceMs: nowMs, tickets: new Line(), begun: 0, link: undefined };
      share.lanes.set(regionId, lane);
      this.#list(lane);
    }
    ticket.link = lane.tickets.add(ticket);
    this.size += 1;
    return lane;
  }

  delete(ticket: Ticket, lane: Lane): void {
    lane.tickets.delete(ticket.link as Link<Ticket>);
    ticket.link = undefined;
    this.size -= 1;
    if (lane.tickets.size > 0) return;
    lane.share.lanes.delete(lane.regionId);
    this.#closed.get(lane.regionId)?.delete(lane);
    this.#unlist(lane);
  }

  /** Keeps the requests for a region waiting, without holding up those for others. */
  close(regionId: number): void {
    if (!this.#closed.has(regionId)) this.#closed.set(regionId, new Set());
  }

  open(regionId: number): void {
    const lanes = this.#closed.get(regionId) ?? [];
    this.#closed.delete(regionId);
    for (const lane of lanes) this.#list(lane);
  }

  /**
   * Offers tickets to `take`, which has to delete each, while `hasRoom`. Clients get equal parts of `limit` rather than equal numbers of
   * requests, so that the slow requests of one client cannot come to fill it. What those parts leave goes to whoever waits.
   */
  serve(limit: number, hasRoom: () => boolean, take: (ticket: Ticket) => void): void {
    const part = limit / this.#shares.size;
    for (let left = this.#shares.size; left > 0 && this.hasOpenLane && hasRoom(); left -= 1) {
      const share = this.#nextShare();
      while (share.underWay < part && hasRoom()) {
        const ticket = this.#nextOf(share);
        if (ticket === undefined) break;
        take(ticket);
      }
    }
    while (this.hasOpenLane && hasRoom()) {
      const ticket = this.#nextOf(this.#nextShare());
      if (ticket !== undefined) take(ticket);
    }
  }

  #nextShare(): Share {
    const link = this.#shares.oldest as Link<Share>;
    this.#shares.delete(link);
    link.item.link = this.#shares.add(link.item);
    return link.item;
  }

  /** A lane learns here that its region has been closed. */
  #nextOf({ open }: Share): Ticket | undefined {
    for (let link = open.oldest; link !== undefined; link = open.oldest) {
      const lane = link.item;
      if (this.isClosed(lane.regionId)) {
        this.#unlist(lane);
        this.#closed.get(lane.regionId)?.add(lane);
        continue;
      }
      if (open.size > 1) {
        open.delete(link);
        lane.link = open.add(lane);
      }
      return lane.tickets.oldest?.item;
    }
    return undefined;
  }

  #list(lane: Lane): void {
    const { share } = lane;
    lane.link = share.open.add(lane);
    share.link ??= this.#shares.add(share);
  }

  #unlist(lane: Lane): void {
    const { link, share } = lane;
    if (link === undefined) return;
    share.open.delete(link);
    lane.link = undefined;
    if (share.open.size > 0) return;
    this.#shares.delete(share.link as Link<Share>);
    share.link = undefined;
  }
}
