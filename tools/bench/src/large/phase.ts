import { randomBytes } from 'node:crypto';
import { createSeededRandom, type Runtime } from 'flotilla/runtime';

/** Bytes of every value. */
export const valueBytes = 1024;

/** A database as the large suite uses it. */
export interface KeyValueStore {
  put(key: Uint8Array, value: Uint8Array): Promise<unknown>;
  get(key: Uint8Array): Promise<Uint8Array | undefined>;
}

/** A load puts each key once; reads and overwrites choose among the keys at random. */
export interface PhasePlan {
  readonly name: 'load' | 'read' | 'overwrite';
  readonly keys: number;
  readonly callers: number;
  /** No call begins after this time. */
  readonly limitMs: number;
}

/** The state of a phase. Counts are from its beginning. */
export interface PhaseProgress {
  readonly elapsedMs: number;
  readonly succeeded: number;
  readonly failed: number;
  readonly firstError: string | undefined;
  readonly slowestCallMs: number;
  /** The longest time in which no call succeeded, since the last report. A pause that still lasts counts with its length so far. */
  readonly pauseMs: number;
  readonly isDone: boolean;
}

/** The key of a number. Consecutive numbers are scattered over all keys, and no two numbers below 2^32 share a key. */
export function scatteredKey(position: number): Uint8Array {
  return Buffer.from((Math.imul(position, 2654435761) >>> 0).toString(16).padStart(8, '0'));
}

/** Concurrent callers, each of which begins a call when its last one has ended. */
export class Phase {
  readonly #store: KeyValueStore;
  readonly #plan: PhasePlan;
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #random = createSeededRandom(1);
  /** Values are cut from this, so that they do not compress. */
  readonly #noise = randomBytes(1024 * valueBytes);
  readonly #beganMs: number;
  #lastSuccessMs: number;
  #endedMs: number | undefined;
  #begun = 0;
  #succeeded = 0;
  #failed = 0;
  #firstError: string | undefined;
  #slowestCallMs = 0;
  #pauseMs = 0;

  constructor(store: KeyValueStore, plan: PhasePlan, runtime: Pick<Runtime, 'clock' | 'timers'>) {
    this.#store = store;
    this.#plan = plan;
    this.#runtime = runtime;
    this.#beganMs = runtime.clock.monotonicMs();
    this.#lastSuccessMs = this.#beganMs;
  }

  /** Never rejects: failed calls are counted. */
  async run(): Promise<void> {
    await Promise.all(Array.from({ length: this.#plan.callers }, () => this.#callInTurn()));
    this.#endedMs = this.#runtime.clock.monotonicMs();
  }

  report(): PhaseProgress {
    const nowMs = this.#endedMs ?? this.#runtime.clock.monotonicMs();
    const pauseMs = Math.max(this.#pauseMs, nowMs - this.#lastSuccessMs);
    this.#pauseMs = 0;
    return {
      elapsedMs: nowMs - this.#beganMs,
      succeeded: this.#succeeded,
      failed: this.#failed,
      firstError: this.#firstError,
      slowestCallMs: this.#slowestCallMs,
      pauseMs,
      isDone: this.#endedMs !== undefined,
    };
  }

  async #callInTurn(): Promise<void> {
    const { keys, limitMs, name } = this.#plan;
    const { clock, timers } = this.#runtime;
    for (let beganMs = clock.monotonicMs(); beganMs - this.#beganMs < limitMs; beganMs = clock.monotonicMs()) {
      if (name === 'load' && this.#begun === keys) return;
      const position = name === 'load' ? this.#begun : this.#random.integer(0, keys);
      this.#begun += 1;
      try {
        await (name === 'read' ? this.#read(position) : this.#write(position));
        this.#noteSuccess(beganMs, clock.monotonicMs());
      } catch (error) {
        this.#failed += 1;
        this.#firstError ??= error instanceof Error ? error.message : String(error);
        // A store that refuses at once must not keep the process from reporting.
        await timers.sleep(10);
      }
    }
  }

  /** A value begins with the number of its key, by which a read recognizes it. */
  #write(position: number): Promise<unknown> {
    const offset = this.#random.integer(0, this.#noise.length - valueBytes);
    const value = Buffer.from(this.#noise.subarray(offset, offset + valueBytes));
    value.writeUInt32LE(position);
    return this.#store.put(scatteredKey(position), value);
  }

  async #read(position: number): Promise<void> {
    const value = await this.#store.get(scatteredKey(position));
    if (value?.length === valueBytes && new DataView(value.buffer, value.byteOffset).getUint32(0, true) === position)
      return;
    throw new Error(`key number ${position} ${value === undefined ? 'is missing' : 'has a wrong value'}`);
  }

  #noteSuccess(beganMs: number, nowMs: number): void {
    this.#succeeded += 1;
    this.#slowestCallMs = Math.max(this.#slowestCallMs, nowMs - beganMs);
    this.#pauseMs = Math.max(this.#pauseMs, nowMs - this.#lastSuccessMs);
    this.#lastSuccessMs = nowMs;
  }
}
