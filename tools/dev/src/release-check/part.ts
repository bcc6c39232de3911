// The terms of `npm run release-check`. Only the compiler reads this file.

/**
 * A part of the release check, such as the hunt for planted bugs. A part consists of checks, the smallest things that are recorded: a
 * seed, a planted bug, a file of tests. The first word of a check's name is its section, by which options choose checks.
 */
export interface Part {
  readonly name: string;
  /** What this machine lacks for the part, each with the way to get it. */
  lacks(): string[];
  /** The names of all checks. They depend only on the commit, which is built, and on the seed that was drawn for the part. */
  checks(seed: number): Promise<string[]>;
  /** Divides checks among jobs. `nextSeeds` says where the searches go on that an earlier run has begun. */
  jobs(checks: readonly string[], seed: number, nextSeeds: ReadonlyMap<string, number>): Job[];
}

/**
 * What else may run meanwhile. A job in the `background` plays simulated time, which waiting for a core does no harm, at the lowest
 * priority. A `quiet` job has only such jobs beside it, and a job that runs `alone` has none.
 */
export type Lane = 'alone' | 'quiet' | 'shared' | 'background';

/**
 * One run of a program, which settles some checks. The program may print a line `verdict JSON` for each check as soon as the check ends,
 * with `check` and perhaps `failure`; a line `progress JSON`, with `check` and `nextSeed`, says how far a search has come.
 */
export interface Job {
  readonly checks: readonly string[];
  /** The arguments of `node`, which runs in the root of the checkout. */
  readonly args: readonly string[];
  readonly lane: Lane;
  /** The command by which a user repeats a check. */
  repeat(check: string): string;
  /** The verdicts that follow from the program's end. A check for which there is no verdict at all has failed. */
  judge?(end: JobEnd): Verdict[];
}

/** How a job's program has ended. */
export interface JobEnd {
  readonly status: number | null;
  /** Says how the program has ended, and has the last lines of its output. */
  readonly description: string;
}

/** How a check has ended. */
export interface Verdict {
  readonly check: string;
  readonly failure?: string | undefined;
  /** What the check has left out, such as tests that skip themselves. */
  readonly skipped?: readonly string[] | undefined;
  /** Whether the check has left out everything. Then it has neither passed nor failed. */
  readonly isEmpty?: boolean | undefined;
}

/** A verdict as the journal keeps it. */
export interface Result extends Verdict {
  /** The commit on which the check ran. */
  readonly commit: string;
  readonly seconds: number;
  /** The command that repeats a failure. */
  readonly repeat?: string | undefined;
}

/** A line of the journal. */
export type Entry =
  | { readonly type: 'plan'; readonly part: string; readonly seed: number; readonly checks: readonly string[] }
  | { readonly type: 'progress'; readonly part: string; readonly check: string; readonly nextSeed: number }
  | ({ readonly type: 'result'; readonly part: string } & Result);

/** What the journal knows of one part. */
export interface PartState {
  plan?: { readonly seed: number; readonly checks: readonly string[] };
  /** The latest result of each check. */
  readonly results: Map<string, Result>;
  /** The checks that have failed at some time on this commit. */
  readonly onceFailed: Set<string>;
  readonly nextSeeds: Map<string, number>;
}

/** The checkout, and what is checked in it. */
export interface Subject {
  readonly root: string;
  /** The arguments of `node` that build the checkout. */
  readonly build: readonly string[];
  readonly parts: readonly Part[];
}
