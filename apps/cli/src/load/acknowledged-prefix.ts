import { assert } from '@flotilla/runtime';
import type { LineRange } from './input-record.ts';
import type { InputPosition } from './line-reader.ts';

/** The outcome of a line: its record is acknowledged, it was malformed and skipped, or it held nothing. */
export type LineFate = 'written' | 'skipped' | 'blank';

/** The lines of one record that has been begun. */
export interface LineTicket extends LineRange {
  readonly endOffset: number;
  fate: LineFate | undefined;
}

/** How far an input has been dealt with, and what was found on the way. */
export interface PrefixState extends InputPosition {
  readonly records: number;
  /** Lines, of which a record may have several. */
  readonly skipped: number;
}

const keptTickets = 1024;

/**
 * Follows how far an input has been acknowledged without a gap, while its records are written concurrently.
 *
 * Invariant: every line up to `state` is settled; lines begin in the input's order.
 */
export class AcknowledgedPrefix {
  #state: PrefixState;
  #open: LineTicket[] = [];
  #front = 0;

  constructor(start: PrefixState) {
    this.#state = start;
  }

  /** The end of the longest settled prefix, and what it held. */
  get state(): PrefixState {
    return this.#state;
  }

  /** Lines begun behind the first one that is not settled, that one included. */
  get ahead(): number {
    return this.#open.length - this.#front;
  }

  /** Begins the record that ends in the line `last` and at `endOffset`. */
  begin(last: number, endOffset: number, first = last): LineTicket {
    const ticket: LineTicket = { first, last, endOffset, fate: undefined };
    this.#open.push(ticket);
    return ticket;
  }

  settle(ticket: LineTicket, fate: LineFate): void {
    assert(ticket.fate === undefined, 'a line was settled twice', { line: ticket.last });
    ticket.fate = fate;
    let { line, offset, records, skipped } = this.#state;
    for (let next = this.#open[this.#front]; next?.fate !== undefined; next = this.#open[this.#front]) {
      line = next.last;
      offset = next.endOffset;
      if (next.fate === 'written') records += 1;
      if (next.fate === 'skipped') skipped += next.last - next.first + 1;
      this.#front += 1;
    }
    this.#state = { line, offset, records, skipped };
    // Dropping settled tickets now and then keeps the array as short as what is open, at a constant cost each.
    if (this.#front > keptTickets && this.#front * 2 > this.#open.length) {
      this.#open = this.#open.slice(this.#front);
      this.#front = 0;
    }
  }
}
