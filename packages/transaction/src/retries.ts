import { during } from '@flotilla/client';
import type { DatabaseTransaction } from '@flotilla/collection';
import { backoffMs } from '@flotilla/runtime';
import {
  type Beginning,
  type CallTime,
  type ClientDependencies,
  PreconditionError,
  Reservation,
  type TransactionError,
} from '@flotilla/txn-client';

/** What a transaction knows of the call that runs it. */
export type Run = Pick<
  Beginning,
  'attempt' | 'isRepeatable' | 'mayAssume' | 'reservation' | 'timeOfRuns' | 'isOfProgram' | 'isOfLibrary'
>;

type FailedRun = Pick<DatabaseTransaction<unknown>, 'error' | 'usedKeys'>;

/** The runs of one closure: decides whether a failed run is followed by another, and reserves and awaits the keys for that one. */
export class Retries {
  readonly #deps: ClientDependencies;
  readonly #attempts: number;
  readonly #time: CallTime;
  readonly #isOfProgram: boolean;
  #attempt = 1;
  #reservation: Reservation | undefined;
  /** The start of the first run, by which reservations are ordered. */
  #age: bigint | undefined;
  #hadSnapshot = false;

  constructor(deps: ClientDependencies, attempts: number, time: CallTime, isOfProgram: boolean) {
    this.#deps = deps;
    this.#attempts = attempts;
    this.#time = time;
    this.#isOfProgram = isOfProgram;
  }

  get isFirstRun(): boolean {
    return this.#attempt === 1;
  }

  /** The terms of a run that begins with a snapshot now. */
  runWithSnapshot(): Run {
    const [attempt, reservation, isOfProgram] = [this.#attempt, this.#reservation, this.#isOfProgram];
    const isRepeatable = attempt < this.#attempts;
    // A failed precondition costs a run, and that happens once in a call.
    const mayAssume = isRepeatable && !this.#hadSnapshot && reservation === undefined;
    this.#hadSnapshot = true;
    return {
      attempt,
      isRepeatable,
      mayAssume,
      reservation,
      timeOfRuns: this.#time,
      isOfProgram,
      isOfLibrary: !isOfProgram,
    };
  }

  noteBegun(start: bigint): void {
    this.#age ??= start;
  }

  /** Gives up the reservation, if there is one. */
  release(): void {
    this.#reservation?.release();
  }

  /** Waits for the rollback of a failed run, and for the release of its reservation, as long as the time allows. */
  async settle(rollback: Promise<void>): Promise<void> {
    await this.#time
      .renewed()
      .waitFor('the rollback', () => Promise.all([rollback, this.#reservation?.settle()]))
      .catch(() => {});
  }

  /** Resolves when the next run may begin, after one that has thrown `error`. Rejects with what the caller is to see if none follows. */
  async awaitNext(error: unknown, tx: FailedRun, runMs: number): Promise<void> {
    const [attempt, time] = [this.#attempt, this.#time];
    const failure = tx.error;
    if (failure !== undefined) failure.attempts = attempt;
    if (failure?.isLostRace !== true || !comesFrom(error, failure)) throw error;
    if (this.#reservation?.failure !== undefined) throw Object.assign(this.#reservation.failure, { attempts: attempt });
    if (attempt >= this.#attempts) throw error;
    // A failed precondition is the only conflict that needs no other transaction.
    if (attempt >= this.#deps.config.lockAheadAfter && !(failure instanceof PreconditionError)) {
      const reservation = this.#reservation ?? new Reservation(this.#age as bigint, this.#deps, this.#isOfProgram);
      this.#reservation = reservation.add(tx.usedKeys, runMs, failure.key);
    }
    const lostAtMs = time.spentMs;
    const mayRun = await during('lock', this.#awaitRun());
    time.heldUpBy(() => failure);
    if (!mayRun) {
      this.#explainLateness(failure, Math.round(time.spentMs - lostAtMs));
      throw error;
    }
    this.#attempt += 1;
  }

  #explainLateness(failure: TransactionError, waitedMs: number): void {
    if (this.#reservation && waitedMs > 0)
      failure.message += `; waited for ${waitedMs} ms in line for the keys of the lost run`;
    this.#time.named(failure);
  }

  /**
   * Waits for the run that follows a lost one. Resolves with false if the time is over.
   *
   * @throws {TransactionError} with code `lockTimeout` or `cancelled`.
   */
  async #awaitRun(): Promise<boolean> {
    const [lostRuns, reservation, time] = [this.#attempt, this.#reservation, this.#time];
    const { config, runtime } = this.#deps;
    const isOver = (): boolean => time.waitLeftMs === 0 || time.isTooLateToAsk;
    // Where no reservation of further keys helps, only this pause keeps the transactions of different clients apart.
    const isHelped = reservation?.hasGrown === true;
    if (lostRuns > 1 && !isHelped && !isOver()) {
      const policy = { backoffInitialMs: config.retryInitialMs, backoffMaxMs: config.retryMaxMs };
      const delayMs = Math.min(time.remainingMs, backoffMs(lostRuns - 1, policy, runtime.random));
      await runtime.timers.sleep(delayMs, time.options.signal).catch(() => {});
    }
    time.throwIfCancelled();
    if (isOver()) return false;
    const outcome = await reservation?.take(time).catch((cause: unknown) => {
      throw Object.assign(time.explain(cause), { attempts: lostRuns });
    });
    return outcome !== 'late' && !isOver();
  }
}

/** Whether an error is the transaction's own, or was thrown because of it. */
function comesFrom(error: unknown, failure: TransactionError): boolean {
  for (let current = error, depth = 0; depth < 8; depth += 1) {
    if (current === failure) return true;
    current = (current as Error | undefined)?.cause;
  }
  return false;
}
