import { assert } from './assert.ts';

/** A claim to a share of a semaphore's capacity. */
export interface Permit {
  /** Resolves when the permit is granted, or released before that. `undefined` if the permit was granted at once. */
  readonly wait: Promise<void> | undefined;
  /** Gives the share back, or ends the wait for it. Further calls do nothing. */
  release(): void;
}

interface Claim {
  readonly weight: number;
  state: 'waiting' | 'granted' | 'released';
  endWait: (() => void) | undefined;
}

/** The claims on one key. Invariant: the first of `waiting` does not fit beside `heldWeight`. */
interface Claims {
  heldWeight: number;
  /** In the order of arrival. */
  readonly waiting: Set<Claim>;
}

/**
 * A weighted semaphore for each key, all of one capacity. With a capacity of 1 it is a keyed mutex, and without a type of keys a single semaphore.
 * Permits are granted in the order in which they were asked for. A permit that is heavier than the capacity is granted when no other is held.
 * A key without claims takes no memory.
 */
export class Semaphore<Key = void> {
  readonly #claims = new Map<Key, Claims>();
  #capacity: number;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  get capacity(): number {
    return this.#capacity;
  }

  /** A lower capacity takes no permit back. */
  set capacity(capacity: number) {
    this.#capacity = capacity;
    for (const claims of this.#claims.values()) this.#grant(claims);
  }

  /** Whether a permit of the key is held or waited for. */
  isTaken(key: Key): boolean {
    return this.#claims.has(key);
  }

  acquire(key: Key, weight = 1): Permit {
    assert(Number.isSafeInteger(weight) && weight > 0, 'the weight of a permit is a positive whole number', { weight });
    const claims = this.#claims.get(key) ?? { heldWeight: 0, waiting: new Set() };
    this.#claims.set(key, claims);
    const claim: Claim = { weight, state: 'waiting', endWait: undefined };
    claims.waiting.add(claim);
    this.#grant(claims);
    const release = (): void => this.#release(key, claims, claim);
    if (claim.state === 'granted') return { wait: undefined, release };
    const wait = new Promise<void>((resolve) => {
      claim.endWait = resolve;
    });
    return { wait, release };
  }

  /** Runs `work` under a permit, at once if the permit is free. */
  async run<Result>(key: Key, work: () => Promise<Result>, weight = 1): Promise<Result> {
    const permit = this.acquire(key, weight);
    try {
      if (permit.wait !== undefined) await permit.wait;
      return await work();
    } finally {
      permit.release();
    }
  }

  #grant(claims: Claims): void {
    for (const claim of claims.waiting) {
      if (claims.heldWeight > 0 && claims.heldWeight + claim.weight > this.#capacity) return;
      claims.waiting.delete(claim);
      claims.heldWeight += claim.weight;
      claim.state = 'granted';
      claim.endWait?.();
    }
  }

  #release(key: Key, claims: Claims, claim: Claim): void {
    if (claim.state === 'released') return;
    if (claim.state === 'granted') claims.heldWeight -= claim.weight;
    claims.waiting.delete(claim);
    claim.state = 'released';
    claim.endWait?.();
    this.#grant(claims);
    if (claims.heldWeight === 0) this.#claims.delete(key);
  }
}
