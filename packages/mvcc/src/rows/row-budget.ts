import type { Clock } from '@flotilla/runtime';

/** A row or a page in the budget. */
export interface Resident {
  /** Whether it was used since the budget last looked at it. */
  isUsed: boolean;
  /** The minute in which the budget last looked at it. */
  minute: number;
  /** 0 once it has left the cache. */
  readonly bytes: number;
  /** Takes it out of its region, which then calls `remove`. */
  evict(): void;
}

/**
 * A budget that is this full takes only one of so many new rows or pages. What is used often still gets in soon, and reads all over a large
 * database do not have V8 promote and collect a row for each.
 */
const fullShare = 15 / 16;
const offersPerAdmission = 8;
/** One eviction spares no more residents than this, so that it stays short while all are in use. */
const maxSpared = 64;
/** Each addition looks at up to so many residents that have waited long, so that those leave faster than new ones come. */
const staleLooks = 2;
const additionsPerLookAtClock = 256;

/**
 * Bounds the memory of the row caches of a store, by the CLOCK algorithm. Residents wait in a queue. The first one is evicted, unless it was used
 * since it joined: then it joins again. So an import or a pass over many rows pushes out only what nobody uses.
 *
 * What was not used for a minute or two leaves even while there is room, so that a light load keeps only the rows that it uses.
 */
export class RowBudget {
  readonly #limit: number;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** The queue is `#front` from its end backwards, and then `#back`. */
  #front: Resident[] = [];
  #back: Resident[] = [];
  /** The residents in the queue that have left the cache. Invariant: after `trim`, no more than the others. */
  #gone = 0;
  /** Invariant: the sum of the residents' bytes; after `trim`, at most `#limit`. */
  #bytes = 0;
  #additions = 0;
  #offers = 0;
  #minute = 0;

  constructor(limit: number, clock: Pick<Clock, 'monotonicMs'>) {
    this.#limit = limit;
    this.#clock = clock;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Whether a new row or page is wanted. */
  admits(): boolean {
    if (this.#bytes < fullShare * this.#limit) return true;
    this.#offers = (this.#offers + 1) % offersPerAdmission;
    return this.#offers === 0;
  }

  add(resident: Resident): void {
    if (this.#additions === 0) this.#minute = Math.floor(this.#clock.monotonicMs() / 60_000);
    this.#additions = (this.#additions + 1) % additionsPerLookAtClock;
    this.#bytes += resident.bytes;
    this.#join(resident);
  }

  /** Takes in that a resident has grown or shrunk. */
  resize(bytes: number): void {
    this.#bytes += bytes;
  }

  /** Takes in that a resident of so many bytes has left. */
  remove(bytes: number): void {
    this.#bytes -= bytes;
    this.#gone += 1;
  }

  /** Evicts what is too much, after `additions` rows were added or changed. */
  trim(additions: number): void {
    for (let spared = 0; this.#bytes > this.#limit;) spared = this.#lookAtFirst(spared < maxSpared) ? spared + 1 : 0;
    for (let looks = staleLooks * additions; looks > 0 && this.#isFirstStale(); looks -= 1) this.#lookAtFirst(true);
    if (2 * this.#gone <= this.#front.length + this.#back.length) return;
    this.#front = this.#front.filter(isPresent);
    this.#back = this.#back.filter(isPresent);
    this.#gone = 0;
  }

  #isFirstStale(): boolean {
    const first = this.#front.at(-1) ?? this.#back[0];
    return first !== undefined && first.minute < this.#minute - 1;
  }

  /** Returns whether the resident was spared. */
  #lookAtFirst(maySpare: boolean): boolean {
    if (this.#front.length === 0) [this.#front, this.#back] = [this.#back.reverse(), []];
    const first = this.#front.pop() as Resident;
    if (maySpare && first.isUsed && isPresent(first)) {
      this.#join(first);
      return true;
    }
    if (isPresent(first)) first.evict();
    this.#gone -= 1;
    return false;
  }

  #join(resident: Resident): void {
    resident.isUsed = false;
    resident.minute = this.#minute;
    this.#back.push(resident);
  }
}

function isPresent({ bytes }: Resident): boolean {
  return bytes > 0;
}
