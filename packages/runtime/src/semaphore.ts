import { assert } from './assert.ts';

/** A right to a share of a semaphore's capacity. */
export interface Permit {
  /** Resolves when the permit is granted, or released before that. `undefined` if the permit was granted at once. */
  readonly wait: Promise<void> | undefined;
  /** Gives the share back, or ends the wait for it. Further calls do nothing. */
  release(): void;
}

interface PermitRequest {
  readonly weight: number;
  state: 'waiting' | 'granted' | 'released';
  endWait: (() => void) | undefined;
}

/** The requests for one key. Invariant: the first of `waiting` does not fit beside `heldWeight`. */
interface KeyRequests {
  heldWeight: number;
  /** In the order of arrival. */
  readonly waiting: Set<PermitRequest>;
}

/**
 * A weighted semaphore for each key, all of one capacity. With a capacity of 1 it is a keyed mutex, and without a type of keys a single semaphore.
 * Permits are granted in the order in which they were asked for. A permit that is heavier than the capacity is granted when no other is held.
 * A key without requests takes no memory.
 */
export class Semaphore<Key = void> {
  readonly #requests = new Map<Key, KeyRequests>();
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
    for (const requests of this.#requests.values()) this.#grant(requests);
  }

  /** Whether a permit of the key is held or waited for. */
  isTaken(key: Key): boolean {
    return this.#requests.has(key);
  }

  acquire(key: Key, weight = 1): Permit {
    assert(Number.isSafeInteger(weight) && weight > 0, 'the weight of a permit is a positive whole number', { weight });
    const requests = this.#requests.getOrInsertComputed(key, () => ({ heldWeight: 0, waiting: new Set() }));
    const request: PermitRequest = { weight, state: 'waiting', endWait: undefined };
    requests.waiting.add(request);
    this.#grant(requests);
    const release = (): void => this.#release(key, requests, request);
    if (request.state === 'granted') return { wait: undefined, release };
    const wait = new Promise<void>((resolve) => {
      request.endWait = resolve;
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

  #grant(requests: KeyRequests): void {
    for (const request of requests.waiting) {
      if (requests.heldWeight > 0 && requests.heldWeight + request.weight > this.#capacity) return;
      requests.waiting.delete(request);
      requests.heldWeight += request.weight;
      request.state = 'granted';
      request.endWait?.();
    }
  }

  #release(key: Key, requests: KeyRequests, request: PermitRequest): void {
    if (request.state === 'released') return;
    if (request.state === 'granted') requests.heldWeight -= request.weight;
    requests.waiting.delete(request);
    request.state = 'released';
    request.endWait?.();
    this.#grant(requests);
    if (requests.heldWeight === 0) this.#requests.delete(key);
  }
}
