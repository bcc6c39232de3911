import { assert } from '@flotilla/runtime';

/** The calls that began to wait for the database between two ticks. */
export interface Cohort {
  weight: number;
  isCounted: boolean;
}

/** A call counts for this many ticks at most. */
const countedTicks = 4;

/**
 * The weight of the calls that wait for the database. A call that has waited for several ticks is taken for stuck, as behind a lock or at a
 * region without a leader, and no longer counts: it must not keep calls waiting that the database could answer.
 */
export class RunningCalls {
  /** The oldest first. Invariant: their weights add up to `#weight`. */
  readonly #cohorts: Cohort[];
  #newest: Cohort = { weight: 0, isCounted: true };
  #weight = 0;
  #peakWeight = 0;

  constructor() {
    this.#cohorts = [this.#newest];
  }

  get weight(): number {
    return this.#weight;
  }

  /** Returns what `remove` takes. */
  add(weight: number): Cohort {
    this.#newest.weight += weight;
    this.#weight += weight;
    if (this.#weight > this.#peakWeight) this.#peakWeight = this.#weight;
    return this.#newest;
  }

  remove(cohort: Cohort, weight: number): void {
    if (!cohort.isCounted) return;
    cohort.weight -= weight;
    this.#weight -= weight;
  }

  /** Lets the calls age. Returns the highest weight since the tick before. */
  tick(): number {
    const peakWeight = this.#peakWeight;
    this.#newest = { weight: 0, isCounted: true };
    this.#cohorts.push(this.#newest);
    for (const stuck of this.#cohorts.splice(0, Math.max(0, this.#cohorts.length - countedTicks))) {
      stuck.isCounted = false;
      this.#weight -= stuck.weight;
    }
    assert(this.#weight >= 0, 'no call is removed twice', { weight: this.#weight });
    this.#peakWeight = this.#weight;
    return peakWeight;
  }
}
