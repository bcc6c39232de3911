// The terms that `npm test` and `npm run release-check` share. Only the compiler reads this file.
import type { Journal } from './journal.mjs';
import type { Verdict } from './records.ts';
import type { Sources } from './sources.mjs';

export type { Result, Verdict } from './records.ts';

/**
 * A tier of `npm test`, or a part of the release check such as the power cuts. A part consists of checks, the smallest things
 * that are recorded: a seed, a file of tests. The first word of a check's name is its section, by which options choose checks.
 */
export interface Part {
  readonly name: string;
  /** What this machine lacks for the part, each with the way to get it. */
  lacks(): string[];
  /** The names of the part's checks. */
  checks(context: Context): Promise<string[]>;
  /** Divides checks among jobs. */
  jobs(checks: readonly string[], seedOf: (check: string) => number): Job[];
}

/** What the checks of a part depend on. */
export interface Context {
  readonly sources: Sources;
  /** A hash of the tree and the machine. A result holds while the key stays the same. */
  readonly key: string;
  readonly journal: Journal;
  /** The seed of the present commit, unless the command was given one. */
  readonly seed: number;
}

/** When a job runs, and what may run beside it. `lanes.mjs` explains each lane. */
export type Lane = 'certain' | 'alone' | 'quiet' | 'cluster' | 'shared' | 'background';

/** A run of Node in the root of the checkout. */
export interface Program {
  readonly args: readonly string[];
  /** Changes to the environment; `undefined` removes a variable. */
  readonly environment?: Readonly<Record<string, string | undefined>> | undefined;
}

/**
 * One run of a program, which settles some checks. In the release check the program may print a line `verdict JSON` for each check as soon
 * as the check ends, with `check` and perhaps `failure`.
 */
export interface Job extends Program {
  readonly checks: readonly string[];
  readonly lane: Lane;
  /** What `seedOf` has answered, if the program plays a plan that a seed draws. */
  readonly seed?: number | undefined;
  /** The command by which a user repeats a check. */
  repeat(check: string): string;
  /** The verdicts that follow from the program's end. A check for which there is no verdict at all has failed. */
  judge?(end: JobEnd): Verdict[];
}

/** A job, with the part that it belongs to. */
export interface Task {
  readonly part: string;
  readonly job: Job;
}

/** How a job's program has ended. */
export interface JobEnd {
  readonly status: number | null;
  /** Says how the program has ended, and may have the last lines of its output. */
  readonly description: string;
}

/** A line of the table of times. */
export interface Timing {
  readonly name: string;
  readonly lane: string;
  /** Seconds since the run began. */
  readonly fromSeconds: number;
  readonly toSeconds: number;
  readonly results: readonly Verdict[];
}

/** The checkout, and the arguments of `node` that build it. */
export interface Subject {
  readonly root: string;
  readonly build: readonly string[];
}
