// A new leader gives each lease its whole time again, and each opening of a directory is a new leader. Under openings that are shorter
// than a ttl, the lease of a dead holder would never end. So an opening notes when the leases that it has inherited end, and the next keeps to that.
//
// Invariant: a noted lease was not renewed in the term of the notes. Notes count only in the very next term, since a leader between the
// two may have renewed the lease without knowing of them.
import type { Clock } from '@flotilla/runtime';
import type { Lease } from './lease-table.ts';

interface LeaseEnds {
  readonly term: number;
  /** Times of the wall clock, by `nameOf`. */
  readonly endsMs: Readonly<Record<string, number>>;
}

/** Keeps notes for the next process. After `set` the earlier note is gone, with `isDurable` also after a power cut. */
export interface LeaseNotes {
  get(name: 'leases'): LeaseEnds | undefined;
  set(name: 'leases', ends: LeaseEnds | undefined, isDurable?: boolean): void;
}

/** The leases that end first are noted, and later ones when those have gone. */
const maxNoted = 1_024;
/** The first renewal of a noted lease costs a sync. After so many, all notes are dropped. */
const maxRenewals = 16;

const nameOf = ({ grantIndex, id }: Lease): string => `${id}@${grantIndex}`;

/** The leases that a sole replica found when it began to lead, as long as nobody renews them. */
export class InheritedLeases {
  readonly #notes: LeaseNotes;
  readonly #term: number;
  readonly #beganMs: number;
  readonly #endsMs: Map<string, number>;
  #renewals = 0;

  constructor(notes: LeaseNotes, term: number, leases: Iterable<Lease>, clock: Clock) {
    this.#notes = notes;
    this.#term = term;
    this.#beganMs = clock.wallMs();
    const saved = notes.get('leases');
    const earlier = saved?.term === term - 1 ? saved.endsMs : {};
    const ends = [...leases].map((lease) => {
      const wholeMs = this.#beganMs + lease.ttlSeconds * 1_000;
      return [nameOf(lease), Math.min(wholeMs, earlier[nameOf(lease)] ?? wholeMs)] as const;
    });
    this.#endsMs = new Map(ends.sort((left, right) => left[1] - right[1]).slice(0, maxNoted));
    this.#save(false);
  }

  /** The time that a lease had left when the term began; `undefined` for its whole time. */
  leftMs(lease: Lease): number | undefined {
    const endMs = this.#endsMs.get(nameOf(lease));
    return endMs === undefined ? undefined : endMs - this.#beganMs;
  }

  /** To be called before the renewal is acknowledged. */
  renewed(lease: Lease): void {
    if (this.#endsMs.size === 0 || !this.#endsMs.delete(nameOf(lease))) return;
    this.#renewals += 1;
    if (this.#renewals === maxRenewals) this.#endsMs.clear();
    this.#save(true);
  }

  #save(isDurable: boolean): void {
    const ends = { term: this.#term, endsMs: Object.fromEntries(this.#endsMs) };
    this.#notes.set('leases', this.#endsMs.size === 0 ? undefined : ends, isDurable);
  }
}
