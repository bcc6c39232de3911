import { backoffMs } from '@flotilla/runtime';
import type { CallTime } from './call-time.ts';
import type { ClientDependencies } from './client-dependencies.ts';
import type { RetryPermit } from './retry-queue.ts';

/** A run of a closure that has met a conflict or a deadlock. */
export interface LostRun {
  readonly attempt: number;
  readonly hasRead: boolean;
  readonly ownKeys: readonly Uint8Array[];
}

/** A run that wrote more keys than this waits for none of them and locks none ahead. */
const maxContendedKeys = 64;

/** The steps between the runs of one closure: back off, wait in the retry queue, and in the end lock the keys first. */
export class Retries {
  /** The keys that the next run locks before it reads. */
  keysAhead: readonly Uint8Array[] = [];
  readonly #permit: RetryPermit;
  readonly #deps: ClientDependencies;
  readonly #time: CallTime;
  readonly #mayLockAhead: boolean;

  constructor(permit: RetryPermit, deps: ClientDependencies, time: CallTime, mayLockAhead: boolean) {
    this.#permit = permit;
    this.#deps = deps;
    this.#time = time;
    this.#mayLockAhead = mayLockAhead;
  }

  /**
   * Resolves when the next run is to begin, or the time is over.
   *
   * @throws {TransactionError} with code `cancelled`.
   */
  async after({ attempt, hasRead, ownKeys }: LostRun): Promise<void> {
    const keys = ownKeys.length <= maxContendedKeys ? ownKeys : [];
    if (this.#mayLockAhead && attempt >= this.#deps.config.lockAheadAfter) this.keysAhead = keys;
    if (attempt > 1) await this.#backOff(attempt - 1);
    // Without reads, the second run is too short to be likely to meet another writer.
    if (attempt > 1 || hasRead) await this.#time.waitFor('its turn', () => this.#permit.acquire(keys)).catch(() => {});
    this.#time.throwIfCancelled();
  }

  end(): void {
    this.#permit.release();
  }

  /** Waits longer each time and with jitter, so that transactions of different clients do not collide again. */
  async #backOff(count: number): Promise<void> {
    const { config, runtime } = this.#deps;
    const { options, remainingMs } = this.#time;
    const policy = { backoffInitialMs: config.retryInitialMs, backoffMaxMs: config.retryMaxMs };
    const delayMs = Math.min(remainingMs, backoffMs(count, policy, runtime.random));
    await runtime.timers.sleep(delayMs, options.signal).catch(() => {});
  }
}
