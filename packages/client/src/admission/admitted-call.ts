import { AsyncLocalStorage } from 'node:async_hooks';
import type { Cohort } from './running-calls.ts';

/** What a call needs of the admission that it has passed. */
export interface CallAccount {
  /** Whether other calls wait. */
  isCrowded(): boolean;
  add(weight: number): Cohort;
  remove(cohort: Cohort, weight: number): void;
}

/** The run of a program's function in whose course the current code was called. It is kept only in a crowd, since it slows all promises of Node 20. */
const functionRuns = new AsyncLocalStorage<{ isRunning: boolean }>();
let markedRuns = 0;

/** Whether the caller is a function that an admitted call runs, of whichever client. */
export function isNestedCall(): boolean {
  return markedRuns > 0 && functionRuns.getStore()?.isRunning === true;
}

/** A call's claim on the database. It counts while the call waits for the database, and not while the call waits for the program. */
export class AdmittedCall {
  readonly weight: number;
  /** When the call's time began to run, by the monotonic clock, if it has had to wait. */
  sinceMs: number | undefined;
  /** When the call began after its wait. */
  admittedAtMs: number | undefined;
  readonly #account: CallAccount;
  /** The steps under way, less the program's functions that run. */
  #steps = 0;
  /** Invariant: set exactly while `#steps` is positive. */
  #cohort: Cohort | undefined;

  constructor(account: CallAccount, weight: number) {
    this.#account = account;
    this.weight = weight;
  }

  /** Tells of a step that waits for the database, which may also follow the call, as a read of a snapshot does. A step never waits to begin. */
  beginStep(): void {
    this.#steps += 1;
    if (this.#steps === 1) this.#cohort = this.#account.add(this.weight);
  }

  endStep(): void {
    this.#steps -= 1;
    if (this.#cohort === undefined || this.#steps > 0) return;
    this.#account.remove(this.#cohort, this.weight);
    this.#cohort = undefined;
  }

  /**
   * Runs a function of the program, such as that of a transaction. Meanwhile only the steps that the function takes count, so no call
   * of the function waits behind its own caller, and a function that waits for something else keeps nobody waiting. In a crowd the
   * function's calls go ahead of calls that have not begun.
   */
  async runFunction<Argument, Result>(
    given: (argument: Argument) => Result | Promise<Result>,
    argument: Argument,
  ): Promise<Result> {
    const run = this.#account.isCrowded() ? { isRunning: true } : undefined;
    if (run !== undefined) markedRuns += 1;
    this.endStep();
    try {
      return await (run === undefined ? given(argument) : functionRuns.run(run, given, argument));
    } finally {
      this.beginStep();
      if (run !== undefined) {
        run.isRunning = false;
        markedRuns -= 1;
        if (markedRuns === 0) functionRuns.disable();
      }
    }
  }
}
