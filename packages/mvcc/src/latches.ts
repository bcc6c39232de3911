import { keyText } from '@flotilla/region';
import { assert, TransientMap } from '@flotilla/runtime';

/** Keys that a request holds until it is done. */
export interface HeldKeys {
  /** The `keyText` of each key. */
  readonly names: readonly string[];
  /** The computed timestamp from which on readers have to see the holder's write; 0 for none. */
  visibleFrom: bigint;
  /** Whether the key with this `keyText` is one of them, and is held now. */
  holds(name: string): boolean;
  /** The `keyText` of a key. For the held keys in their order, it gives the texts in `names`, which V8 has hashed already. */
  nameOf(key: Uint8Array): string;
  /** Takes a further key, unless another request holds that key or waits for it. Returns whether the key is held now. */
  add(name: string): boolean;
  /** Resolves when the keys, which are held now, are released. */
  released(): Promise<void>;
  release(): void;
}

/** Invariant: no queue is empty, its first request holds the key, and any two requests have the same order in all queues. */
type Queues = TransientMap<string, LatchRequest[]>;

/** The requests that are first in any queue, each as its own value. */
type Firsts = TransientMap<LatchRequest, LatchRequest>;

/** A request's position in the wait queue of each of its keys. */
class LatchRequest implements HeldKeys {
  readonly names: string[] = [];
  /** The keys of the first `names`. */
  readonly keys: Uint8Array[] = [];
  visibleFrom = 0n;
  /** The number of keys on which earlier requests are still ahead of this one. */
  behind = 0;
  proceed: ((held: HeldKeys) => void) | undefined;
  readonly #queues: Queues;
  readonly #firsts: Firsts;
  #named = 0;
  #released: Promise<void> | undefined;
  #onRelease: (() => void) | undefined;

  constructor(queues: Queues, firsts: Firsts) {
    this.#queues = queues;
    this.#firsts = firsts;
  }

  holds(name: string): boolean {
    return this.#queues.get(name)?.[0] === this;
  }

  nameOf(key: Uint8Array): string {
    const isNext = this.#named < this.keys.length && this.keys[this.#named] === key;
    return isNext ? (this.names[this.#named++] as string) : keyText(key);
  }

  add(name: string): boolean {
    if (this.#queues.has(name)) return this.holds(name);
    this.#queues.set(name, [this]);
    this.#firsts.set(this, this);
    this.names.push(name);
    return true;
  }

  released(): Promise<void> {
    this.#released ??= new Promise((resolve) => {
      this.#onRelease = resolve;
    });
    return this.#released;
  }

  release(): void {
    this.#onRelease?.();
    this.#firsts.delete(this);
    for (const name of this.names) {
      const queue = this.#queues.get(name);
      assert(queue?.[0] === this, 'latches are released once, by their holder');
      if (queue.length === 1) {
        this.#queues.delete(name);
        continue;
      }
      queue.shift();
      const next = queue[0] as LatchRequest;
      this.#firsts.set(next, next);
      next.behind -= 1;
      if (next.behind === 0) next.proceed?.(next);
    }
  }
}

/**
 * Lets requests that touch a common key take effect one after another. A request queues for all its keys at once, so
 * that no two can wait for each other. A key that it adds later has to be free.
 */
export class Latches {
  readonly #queues: Queues = new TransientMap();
  readonly #firsts: Firsts = new TransientMap();

  /** The keys once no earlier request holds any of them: at once where that is so already. `names` has their `keyText`. */
  acquire(keys: readonly Uint8Array[], names: readonly string[] = keys.map(keyText)): HeldKeys | Promise<HeldKeys> {
    const request = new LatchRequest(this.#queues, this.#firsts);
    for (let at = 0; at < keys.length; at += 1) {
      const name = names[at] as string;
      const queue = this.#queues.get(name);
      // The request names this key twice.
      if (queue?.at(-1) === request) continue;
      request.names.push(name);
      request.keys.push(keys[at] as Uint8Array);
      if (queue === undefined) {
        this.#queues.set(name, [request]);
      } else {
        request.behind += 1;
        queue.push(request);
      }
    }
    if (request.behind < request.names.length) this.#firsts.set(request, request);
    if (request.behind === 0) return request;
    return new Promise((resolve) => {
      request.proceed = resolve;
    });
  }

  /** Whether a request holds the key with this `keyText`, or waits for it. */
  isHeld(name: string): boolean {
    return this.#queues.has(name);
  }

  /** The request that is first in the queue of the key with this `keyText`. */
  firstOf(name: string): HeldKeys | undefined {
    return this.#queues.size === 0 ? undefined : this.#queues.get(name)?.[0];
  }

  /** The requests that are first in any queue. */
  firsts(): HeldKeys[] {
    return this.#firsts.values();
  }

  /** Resolves once those who hold keys now have released them. */
  async allReleased(): Promise<void> {
    await Promise.all(this.firsts().map((held) => held.released()));
  }

  /** The `keyText` of the keys that are held or waited for. */
  names(): string[] {
    return this.firsts().flatMap(({ names }) => names);
  }

  /** Keys that are held or waited for. */
  get size(): number {
    return this.#queues.size;
  }
}
