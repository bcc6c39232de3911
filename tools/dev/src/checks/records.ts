// What the journal records. Only the compiler reads this file.

/** How a check has ended. */
export interface Verdict {
  readonly check: string;
  readonly failure?: string | undefined;
  /** How many tests of the check have passed and failed. Without these numbers, the check counts as one test. */
  readonly passed?: number | undefined;
  readonly failed?: number | undefined;
  /** What the check has left out, such as tests that skip themselves. */
  readonly skipped?: readonly string[] | undefined;
  /** Whether the check has left out everything. Then it has neither passed nor failed. */
  readonly isEmpty?: boolean | undefined;
  /** The time that the check took, where the program measures it. */
  readonly seconds?: number | undefined;
}

/** A verdict as the journal keeps it. */
export interface Result extends Verdict {
  readonly key: string;
  /** The name of the run that has recorded the result, which is also that run's folder. */
  readonly run: string;
  /** When the check ended, in milliseconds since 1970. */
  readonly atMs: number;
  readonly seconds: number;
  readonly seed?: number | undefined;
  /** The command that repeats a failure. */
  readonly repeat?: string | undefined;
}

/** A line of the journal. */
export interface Entry extends Result {
  readonly part: string;
}

/** What the journal knows of one check with one key. */
export interface Standing {
  /** The latest result. */
  result?: Result | undefined;
  hasEverFailed: boolean;
}
