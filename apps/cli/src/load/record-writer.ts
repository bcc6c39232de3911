import { backoffMs, type Clock, type Timers } from '@flotilla/runtime';
import type { WriteOutcome } from './loader.ts';

/** How long and how often a record is tried. */
export interface RecordWriterConfig {
  /** Gives up when nothing at all has been acknowledged for this long. */
  readonly patienceMs: number;
  /** Pause before the second attempt; doubles up to `maxPauseMs`. */
  readonly minPauseMs: number;
  readonly maxPauseMs: number;
}

/** The figures that `load` uses: a cluster elects a leader and a killed store restarts well within the patience. */
export const defaultRecordWriterConfig: RecordWriterConfig = {
  patienceMs: 60_000,
  minPauseMs: 50,
  maxPauseMs: 1_000,
};

/** One attempt to put a record; rejects when it was refused, failed, or its outcome is unknown. */
export type PutAttempt = (key: Uint8Array, value: Uint8Array, expiresAt?: Date) => Promise<void>;

/** The kind of a failed write: the record can never be written, the user lacks the right, or it is worth trying again. */
export type FailureKind =
  { readonly type: 'refused'; readonly reason: string } | { readonly type: 'denied' } | { readonly type: 'retry' };

/** The dependencies of a {@link RecordWriter}. */
export interface RecordWriterOptions {
  readonly put: PutAttempt;
  readonly classify: (error: unknown) => FailureKind;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly config: RecordWriterConfig;
  readonly interrupt: AbortSignal;
}

/**
 * Puts records until they are acknowledged. A put of the same key and value may be repeated at will, which is why an
 * attempt of unknown outcome is tried again here, and only here.
 */
export class RecordWriter {
  readonly #options: RecordWriterOptions;
  #lastSuccessMs: number;
  #waiting = 0;

  constructor(options: RecordWriterOptions) {
    this.#options = options;
    this.#lastSuccessMs = options.clock.monotonicMs();
  }

  /** Records waiting for another attempt: while it is not 0, the cluster is not answering as it should. */
  get waiting(): number {
    return this.#waiting;
  }

  async write(key: Uint8Array, value: Uint8Array, expiresAt?: Date): Promise<WriteOutcome> {
    const { classify, clock, config, interrupt, put } = this.#options;
    for (let attempt = 1; ; attempt += 1) {
      try {
        await put(key, value, expiresAt);
        this.#lastSuccessMs = clock.monotonicMs();
        return { type: 'written' };
      } catch (cause) {
        const kind = classify(cause);
        if (kind.type === 'refused') return kind;
        if (kind.type === 'denied') return { type: 'gaveUp', cause };
        const silentMs = clock.monotonicMs() - this.#lastSuccessMs;
        if (interrupt.aborted || silentMs >= config.patienceMs) return { type: 'gaveUp', cause };
        if (!(await this.#pause(attempt))) return { type: 'gaveUp', cause };
      }
    }
  }

  async #pause(failures: number): Promise<boolean> {
    const { config, interrupt, timers } = this.#options;
    const { minPauseMs: backoffInitialMs, maxPauseMs: backoffMaxMs } = config;
    this.#waiting += 1;
    try {
      await timers.sleep(backoffMs(failures, { backoffInitialMs, backoffMaxMs }), interrupt);
      return true;
    } catch {
      return false;
    } finally {
      this.#waiting -= 1;
    }
  }
}
