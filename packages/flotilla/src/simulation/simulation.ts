import type { Milliseconds } from '@flotilla/runtime';
import type { HistoryRecorder } from '@flotilla/test-harness';
import type { Database } from '../database.ts';
import type { WaitOption } from '../database-over.ts';
import type { ObserveOptions } from '../observe-options.ts';

/** The options of `connect` that have a meaning in a simulation. */
export interface SimulatedConnectOptions extends ObserveOptions, WaitOption {
  /** The default timeout of calls, in virtual time. Defaults to 10,000 ms. */
  readonly timeoutMs?: Milliseconds | undefined;
}

/** One run of a seed, as the program under test sees it. */
export interface Simulation {
  readonly seed: number;
  /** An empty history on the virtual clock, for `checkLinearizable` and the other checkers. */
  readonly history: HistoryRecorder;
  /** Connects a new client, which the timeline calls `name`. The faults cut its links and pause it, but do not crash it. It need not be closed. */
  connect(name: string, options?: SimulatedConnectOptions): Promise<Database>;
  /**
   * Runs `program` as a process with a database of its own. A pause stops its timers too. After a crash it runs again from its beginning.
   * Resolves with its result once it has returned and its database is closed. If it throws, the seed fails.
   */
  spawn<Result>(
    name: string,
    program: (db: Database) => PromiseLike<Result>,
    options?: SimulatedConnectOptions,
  ): Promise<Result>;
  /** Ends the faults. Resolves when every node runs and every region has a leader. */
  heal(): Promise<void>;
  /** Lets the faults begin again after `heal`. */
  disturb(): void;
  /** Stops a client for some time, as SIGSTOP does. Resolves when it runs again. */
  pause(db: Database, ms: Milliseconds): Promise<void>;
  /** Cuts a client off from the cluster for some time. Resolves when its links are back. */
  isolate(db: Database, ms: Milliseconds): Promise<void>;
  /** Kills a client. Its calls never settle, and its locks and jobs are left to expire. */
  crash(db: Database): void;
  /** Adds a line to the timeline. */
  note(text: string): void;
}
