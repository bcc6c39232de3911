/** An upgrade step that an example of the 0.9 manual needs. */
export interface ExplainedChange {
  /** The page, and the example's place in it. */
  readonly example: string;
  /** The code to replace, and its replacement, in the order in which they are applied. */
  readonly edits: readonly (readonly [before: string, after: string])[];
  /** A piece of the new code that the changelog shows. */
  readonly inChangelog: string;
}

/** The examples of the 0.9 manual that no longer work as they were written. */
export const explainedChanges: readonly ExplainedChange[] = [];
