import type { RawClient } from '@flotilla/client';
import type { Runtime } from '@flotilla/runtime';

/** How much is written. */
export interface SteadyPutsOptions {
  readonly client: RawClient;
  readonly runtime: Runtime;
  readonly keys: number;
  readonly valueBytes: number;
  /** Puts in a second. */
  readonly rate: number;
}

/**
 * Puts that begin at a steady rate, however long earlier ones take: so a slow one hides none of those that would have come after it.
 * Their times are gathered until somebody takes them.
 */
export class SteadyPuts {
  readonly #options: SteadyPutsOptions;
  readonly #underWay = new Set<Promise<void>>();
  #times: number[] = [];
  #isOver = false;
  #begun = 0;

  constructor(options: SteadyPutsOptions) {
    this.#options = options;
  }

  /** Writes every key once. */
  async fill(): Promise<void> {
    const { client, keys } = this.#options;
    const atOnce = 64;
    for (let first = 0; first < keys; first += atOnce) {
      const some = Array.from({ length: Math.min(atOnce, keys - first) }, (_, step) => first + step);
      await Promise.all(some.map((key) => client.put(keyOf(key), this.#value())));
    }
  }

  /** Puts until `stop`. Rejects with the first failure of a put. */
  async run(): Promise<void> {
    const { rate, runtime } = this.#options;
    const startMs = runtime.clock.monotonicMs();
    while (!this.#isOver) {
      const dueMs = startMs + (this.#begun * 1_000) / rate;
      const waitMs = dueMs - runtime.clock.monotonicMs();
      if (waitMs > 0) await runtime.timers.sleep(waitMs);
      this.#begin(dueMs);
    }
    await Promise.all(this.#underWay);
  }

  stop(): void {
    this.#isOver = true;
  }

  /** The times of the puts that have ended since the last call, in milliseconds. */
  takeTimes(): readonly number[] {
    const times = this.#times;
    this.#times = [];
    return times;
  }

  #begin(dueMs: number): void {
    const { client, keys, runtime } = this.#options;
    // Through all keys in an order that jumps from region to region.
    const key = (this.#begun * 7919) % keys;
    this.#begun += 1;
    const put = client.put(keyOf(key), this.#value()).then(() => {
      this.#times.push(runtime.clock.monotonicMs() - dueMs);
      this.#underWay.delete(put);
    });
    this.#underWay.add(put);
  }

  #value(): Uint8Array {
    return Buffer.alloc(this.#options.valueBytes, 'v');
  }
}

/** The 99th percentile of the times. */
export function p99(times: readonly number[]): number {
  const sorted = times.toSorted((left, right) => left - right);
  return sorted[Math.floor(sorted.length * 0.99)] ?? Number.POSITIVE_INFINITY;
}

function keyOf(key: number): Uint8Array {
  return Buffer.from(`user:${String(key).padStart(8, '0')}`);
}
