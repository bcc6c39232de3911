import type { KeyValue } from '@flotilla/engine';
import type { Runtime } from '@flotilla/runtime';
import type { HashedData } from './single-pass.ts';

const mib = 1024 * 1024;
/** A pair counts as at least this many bytes: reading a small one takes as long as reading one of this size. */
const leastPairBytes = 256;
/** Once the engine keeps this much of replaced values for a hash, the hash stops pausing, and later hashes pause for it. */
const hurryAtKeptBytes = 4 * mib;
/** With this much the hash is given up. */
const maxKeptBytes = 32 * mib;
/** The longest pause between two looks at what the engine keeps. */
const pauseMs = 100;
/** A debt that is not worth a pause. */
const burstMs = 10;
/** No background hash begins on a store that is this far ahead of its rate. */
const maxDebtMs = 30_000;

/** A hash was given up because its region is written faster than it is read. */
export class HashOvertakenError extends Error {
  override readonly name = 'HashOvertakenError';
  readonly code = 'hashOvertaken';
}

/** The rate that all background hashes of a store share, those of followers included. */
export class HashPace {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #bytesPerSecond: number;
  /** When everything that was read has been paid for. */
  #paidAtMs = Number.NEGATIVE_INFINITY;

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>, bytesPerSecond: number) {
    this.#runtime = runtime;
    this.#bytesPerSecond = bytesPerSecond;
  }

  get isPaid(): boolean {
    return this.#debtMs <= burstMs;
  }

  get isOverdrawn(): boolean {
    return this.#debtMs > maxDebtMs;
  }

  /** Resolves when pairs that were read from the snapshot are paid for, or when keeping the snapshot has become too expensive. */
  async pay(pairs: readonly KeyValue[], snapshot: HashedData, signal: AbortSignal): Promise<void> {
    const { clock, timers } = this.#runtime;
    const bytes = pairs.reduce((sum, { key, value }) => sum + Math.max(leastPairBytes, key.length + value.length), 0);
    const dueMs = Math.max(this.#paidAtMs, clock.monotonicMs() - pauseMs) + (bytes * 1_000) / this.#bytesPerSecond;
    this.#paidAtMs = dueMs;
    while ((snapshot.keptBytes ?? 0) < hurryAtKeptBytes) {
      const leftMs = dueMs - clock.monotonicMs();
      if (leftMs <= burstMs) return;
      await timers.sleep(Math.min(pauseMs, leftMs), signal);
    }
  }

  get #debtMs(): number {
    return this.#paidAtMs - this.#runtime.clock.monotonicMs();
  }
}

/** @throws {HashOvertakenError} if the engine keeps too much for the snapshot. */
export function checkKeptBytes({ keptBytes = 0 }: HashedData): void {
  if (keptBytes > maxKeptBytes) throw new HashOvertakenError('the region is written faster than it can be hashed');
}
