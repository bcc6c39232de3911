import { BatchIncompleteError } from '@flotilla/client';
import { hasCode, type Timers } from '@flotilla/runtime';
import type { StoredEntry } from '../stored-entry.ts';

/** How puts are gathered. */
export interface PutBatcherConfig {
  /** The most records of one batch. */
  readonly maxRecords: number;
  /** The maximum number of batches in flight. Further puts are queued. */
  readonly maxBatches: number;
}

/** The limits that `load` uses: batches as large as a store accepts, and enough of them to keep its disk busy. */
export const defaultPutBatcherConfig: PutBatcherConfig = { maxRecords: 1_024, maxBatches: 4 };

interface WaitingPut extends StoredEntry {
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Gathers single puts into batches. Puts of one event loop turn share a batch, as do puts that arrive while the maximum number of
 * batches is in flight. Callers must bound their pending puts, and must not have two puts of one key pending.
 */
export class PutBatcher {
  readonly #putMany: (pairs: readonly StoredEntry[]) => Promise<unknown>;
  readonly #timers: Timers;
  readonly #config: PutBatcherConfig;
  #waiting: WaitingPut[] = [];
  #underWay = 0;
  #isDeferred = false;

  constructor(putMany: (pairs: readonly StoredEntry[]) => Promise<unknown>, timers: Timers, config: PutBatcherConfig) {
    this.#putMany = putMany;
    this.#timers = timers;
    this.#config = config;
  }

  /** Puts one record; resolves and rejects as if it had been put alone. */
  put(key: Uint8Array, value: Uint8Array, expiresAt?: Date): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ key, value, expiresAt, resolve, reject });
      this.#sendSoon();
    });
  }

  #sendSoon(): void {
    if (this.#isDeferred || this.#waiting.length === 0) return;
    this.#isDeferred = true;
    this.#timers.defer(() => {
      this.#isDeferred = false;
      while (this.#waiting.length > 0 && this.#underWay < this.#config.maxBatches) this.#send();
    });
  }

  #send(): void {
    const batch = this.#waiting.splice(0, this.#config.maxRecords);
    this.#underWay += 1;
    void this.#write(batch).then(() => {
      this.#underWay -= 1;
      this.#sendSoon();
    });
  }

  /** A collection refuses a whole batch for one record that does not fit an index. Halving the batch finds that record. Never rejects. */
  async #write(batch: readonly WaitingPut[]): Promise<void> {
    const error = await this.#putMany(batch).then(
      () => undefined,
      (cause: unknown) => cause,
    );
    if (batch.length === 1 || !hasCode(error, 'duplicate', 'invalidArgument')) return this.#settle(batch, error);
    await this.#write(batch.slice(0, batch.length >> 1));
    await this.#write(batch.slice(batch.length >> 1));
  }

  #settle(batch: readonly WaitingPut[], error: unknown): void {
    const isIncomplete = error instanceof BatchIncompleteError;
    const failures = new Map(isIncomplete ? error.failures.map((failure) => [failure.index, failure.error]) : []);
    const begun = isIncomplete ? error.begun : error === undefined ? batch.length : 0;
    for (const [index, put] of batch.entries()) {
      const failure = failures.get(index) ?? (index < begun ? undefined : error);
      if (failure === undefined) put.resolve();
      else put.reject(failure);
    }
  }
}
