/** The guard's verdict at the end of a round. */
export interface GuardVerdict {
  readonly isProtected: boolean;
  /** Renewals of the round that ended. */
  readonly renewals: number;
  /** With fewer than this, instances are protected. */
  readonly threshold: number;
}

/** Each instance renews twice a round. */
const renewalsPerInstance = 2;

/** 85 %, in whole numbers so that no rounding is in the way. */
function mostOf(count: number): number {
  return Math.floor((17 * count) / 20);
}

/** The most instances that one round may evict: 15 %, and at least one. */
export function evictionLimit(held: number): number {
  return held - mostOf(held);
}

/**
 * Tells a network that fails from instances that die: when far fewer renewals come than there should be, many fell silent at
 * once, and their silence is no proof of death.
 *
 * With three instances or fewer one that dies is enough to trigger it, so that a dead one stays listed for an hour.
 */
export class RenewalGuard {
  #expected = 0;
  #renewals = 0;
  #verdict: GuardVerdict = { isProtected: true, renewals: 0, threshold: 0 };

  /** The verdict on the round that ended last. Nothing is known before that, so that the first round is protected. */
  get verdict(): GuardVerdict {
    return this.#verdict;
  }

  /** Renewals that a round should bring. Evictions do not lower it: what was evicted may be alive. */
  get expected(): number {
    return this.#expected;
  }

  instanceAdded(): void {
    this.#expected += renewalsPerInstance;
  }

  instanceCancelled(): void {
    this.#expected = Math.max(0, this.#expected - renewalsPerInstance);
  }

  instanceRenewed(): void {
    this.#renewals += 1;
  }

  recount(held: number): void {
    this.#expected = renewalsPerInstance * held;
  }

  endRound(): GuardVerdict {
    const threshold = mostOf(this.#expected);
    this.#verdict = { isProtected: this.#renewals < threshold, renewals: this.#renewals, threshold };
    this.#renewals = 0;
    return this.#verdict;
  }
}
