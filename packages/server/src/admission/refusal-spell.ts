import type { flotillapb } from '@flotilla/protocol';
import type { Clock } from '@flotilla/runtime';

/** A spell ends after this long without a refusal. */
const quietMs = 5_000;
/** A shorter spell is one burst that was too large, and no state of the store. */
const leastSpellMs = 1_000;

/** The latest run of refusals at one store, from which operators learn of overload. */
export class RefusalSpell {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  #firstAtMs = 0;
  #latestAtMs = Number.NEGATIVE_INFINITY;
  #refusals = 0;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** A client whose calls pile up reports 0 refusals. */
  note(refusals: number): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#latestAtMs >= quietMs) {
      this.#firstAtMs = nowMs;
      this.#refusals = 0;
    }
    this.#latestAtMs = nowMs;
    this.#refusals += refusals;
  }

  /** `undefined` unless a spell is going on. */
  get report(): flotillapb.Overload | undefined {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#latestAtMs >= quietMs || this.#latestAtMs - this.#firstAtMs < leastSpellMs) return undefined;
    return { refusals: this.#refusals, forMs: Math.round(nowMs - this.#firstAtMs) };
  }
}
