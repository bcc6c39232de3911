import { randomBytes, randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { upTo } from '@flotilla/orders';
import type { Collection } from 'flotilla';

/** The size of each value. */
export const valueBytes = 2_000;

const batchEntries = 200;
const loaders = 4;
const callers = 50;

/** What the callers have met during an event. */
export interface Calls {
  readonly slowestMs: number;
  /** The message of each failed call. */
  readonly failures: readonly string[];
}

/** Entries that do not compress, each of which begins with the number of its write. So the last read shows a write that was lost. */
export class Entries {
  readonly #collection: Collection<Uint8Array>;
  /** The number of each entry's latest write that has begun, and of the latest that was acknowledged. */
  readonly #begun: Uint32Array;
  readonly #acknowledged: Uint32Array;

  constructor(collection: Collection<Uint8Array>, count: number) {
    this.#collection = collection;
    this.#begun = new Uint32Array(count);
    this.#acknowledged = new Uint32Array(count);
  }

  /** Writes all entries in the order of their keys, and tells of each tenth. */
  async load(tell: (percent: number) => void): Promise<void> {
    const count = this.#begun.length;
    const tenthOf = (index: number): number => Math.floor((10 * index) / count);
    let next = 0;
    const write = async (): Promise<void> => {
      while (next < count) {
        const first = next;
        next = Math.min(count, first + batchEntries);
        if (tenthOf(next) > tenthOf(first)) tell(10 * tenthOf(next));
        const puts = Array.from({ length: next - first }, (_, at) => ({
          key: keyOf(first + at),
          value: valueOfWrite(0),
        }));
        await this.#collection.batch(
          puts.map((put) => ({ type: 'put', ...put })),
          { timeoutMs: 120_000 },
        );
      }
    };
    await Promise.all(upTo(loaders).map(write));
  }

  /** Overwrites and reads entries at random, `rate` times a second each, until the signal. */
  async use(rate: number, signal: AbortSignal): Promise<Calls> {
    const failures: string[] = [];
    let slowestMs = 0;
    const timed = async (call: () => Promise<unknown>): Promise<void> => {
      const beganMs = performance.now();
      await call().catch((error: Error) => failures.push(error.message));
      slowestMs = Math.max(slowestMs, performance.now() - beganMs);
    };
    const intervalMs = (1_000 * callers) / rate;
    // No two callers write one entry, so its writes have an order.
    const anyEntry = (caller: number): number => caller + callers * randomInt(Math.floor(this.#begun.length / callers));
    const work = async (caller: number): Promise<void> => {
      for (let dueMs = performance.now() + (intervalMs * caller) / callers; ; dueMs += intervalMs) {
        dueMs = Math.max(dueMs, performance.now());
        await sleep(Math.max(0, dueMs - performance.now()));
        if (signal.aborted) return;
        await timed(() => this.#overwrite(anyEntry(caller)));
        await timed(() => this.#collection.get(keyOf(anyEntry(caller))));
      }
    };
    await Promise.all(Array.from({ length: callers }, (_, caller) => work(caller)));
    return { slowestMs, failures };
  }

  /** @throws {Error} if an entry is missing, or lacks an acknowledged write. */
  async check(): Promise<void> {
    let index = 0;
    for await (const { key, value } of this.#collection.scan()) {
      if (key !== keyOf(index)) break;
      const [found, least] = [Buffer.from(value).readUInt32BE(), this.#acknowledged[index] ?? 0];
      if (found < least) throw new Error(`${key} has write ${found}, but write ${least} was acknowledged`);
      index += 1;
    }
    if (index < this.#begun.length) throw new Error(`${keyOf(index)} is missing`);
  }

  async #overwrite(index: number): Promise<void> {
    const number = (this.#begun[index] ?? 0) + 1;
    this.#begun[index] = number;
    await this.#collection.put(keyOf(index), valueOfWrite(number));
    this.#acknowledged[index] = number;
  }
}

function keyOf(index: number): string {
  return `entry-${String(index).padStart(10, '0')}`;
}

function valueOfWrite(number: number): Uint8Array {
  const value = randomBytes(valueBytes);
  value.writeUInt32BE(number);
  return value;
}
