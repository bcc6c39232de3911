import type { WriteBatch } from '@flotilla/engine';
import { type Logger, lacksDescriptors } from '@flotilla/runtime';
import { isSchedulerError, NotLeadingError, SchedulerError } from '@flotilla/scheduler-client';
import type { StateStorage } from './state-storage.ts';

/**
 * Writes to the engine, always synced, until a write fails. After a failed sync nobody knows what is on disk, and a
 * retry that succeeds proves nothing about it; so the writer refuses everything from then on, and only a restart, which
 * reads what is there, goes on.
 */
export class DurableWriter {
  readonly #engine: StateStorage;
  readonly #logger: Logger;
  #failure: unknown;

  constructor(engine: StateStorage, logger: Logger) {
    this.#engine = engine;
    this.#logger = logger;
  }

  /** Why a write has failed, if one has. */
  get failure(): unknown {
    return this.#failure;
  }

  /** Whether a write has failed. */
  get hasFailed(): boolean {
    return this.#failure !== undefined;
  }

  /**
   * Refuses to go on once another member may lead. Reserved ids and timestamps may be given out only while this check passes,
   * because the next leader begins above the reservation.
   *
   * @throws {SchedulerError} with code `unavailable`.
   */
  requireLeadership(): void {
    if (!this.isLeading) throw new NotLeadingError('another member of the scheduler may lead by now');
  }

  /** Whether `requireLeadership` would return. */
  get isLeading(): boolean {
    return this.#engine.isLeading?.() !== false;
  }

  /**
   * Writes what `fill` adds, as one batch.
   *
   * @throws {SchedulerError} with code `unknown` when this or an earlier write failed, `unavailable` when this member no longer leads.
   */
  async write(fill: (batch: WriteBatch) => void): Promise<void> {
    if (this.#failure !== undefined) throw this.#refusal();
    const batch = this.#engine.batch();
    fill(batch);
    try {
      await this.#engine.write(batch, { sync: true });
    } catch (error) {
      if (this.#failure === undefined) {
        this.#failure = error;
        if (isSchedulerError(error, 'unavailable')) throw error;
        this.#logger.fatal('a write to the scheduler database failed; nothing more is accepted until a restart', {
          error,
        });
      }
      throw this.#refusal();
    }
  }

  #refusal(): SchedulerError {
    if (isSchedulerError(this.#failure, 'unavailable')) return this.#failure;
    const cause = this.#failure;
    // The scheduler's owner opens it again by itself.
    if (lacksDescriptors(cause))
      return new SchedulerError(
        'unavailable',
        'the scheduler has stopped, because its process has too many open files',
        { cause },
      );
    return new SchedulerError('unknown', "the scheduler's storage failed; it accepts nothing until it is restarted", {
      cause,
    });
  }
}
