import type { Milliseconds } from '@flotilla/runtime';
import type { CollectionCallOptions } from '../call-options.ts';

/** What a step of `migrate` is given. */
export interface MigrationContext {
  /** Aborts when another process has taken the step over, the caller's signal aborts, or the database closes. */
  readonly signal: AbortSignal;
}

/** The steps of a program by their numbers, which are whole and above 0. */
export type MigrationSteps = { readonly [step: number]: MigrationStep['run'] | MigrationStep };

/** A step with options. */
export interface MigrationStep {
  readonly run: (context: MigrationContext) => unknown;
  /**
   * Says that programs without this step may go on beside it: while it runs, after it has failed, and when it is done.
   * The number of an earlier step says so only of the programs that reach that step.
   */
  readonly compatible?: boolean | number | undefined;
}

/** What a call of `migrate` is doing: it is `waiting` for another process's step, `running` a step, or has recorded that one is `done`. */
export interface MigrationProgress {
  readonly step: number;
  readonly state: 'waiting' | 'running' | 'done';
}

/** The options of `migrate`. `timeoutMs` is the time of each of its own requests, and limits neither a step nor the wait for one. */
export interface MigrateOptions extends CollectionCallOptions {
  /** Keeps the steps of programs apart that share a database; `'default'` unless given. Their state is the collection `migrations:NAME`. */
  readonly name?: string | undefined;
  /** Another process takes a step over when this one has been silent for so long; 10,000 unless given. */
  readonly leaseMs?: Milliseconds | undefined;
  /**
   * The last step that was removed from the program. Data that have not been through it are refused, and so is a new database.
   * 0 says that the program's first step needs no earlier one, whatever its number.
   */
  readonly startsAfter?: number | undefined;
  readonly onProgress?: ((progress: MigrationProgress) => void) | undefined;
}

/** How a call of `migrate` has ended. */
export interface MigrationResult {
  /** The last step that the data have been through; 0 for none. */
  readonly version: number;
  /** The steps that this call has run. */
  readonly ran: readonly number[];
}

/** What a client does with versions of its data. */
export interface MigrationCalls {
  /**
   * Runs the steps that the data have not been through, each once and in order, however many processes call this at once. The others
   * wait. A step that fails or is killed runs again in the next call.
   *
   * @throws {TransactionError} with code `outdated` if the data have a later step than all of these that is not `compatible`; or what a step has thrown.
   */
  migrate(steps: MigrationSteps, options?: MigrateOptions): Promise<MigrationResult>;
}
