/** An upgrade step that an example of the 0.9 manual needs. */
export interface ExplainedChange {
  /** The page, and the example's place in it. */
  readonly example: string;
  /** The code to replace, and its replacement, in the order in which they are applied. */
  readonly edits: readonly (readonly [before: string, after: string])[];
  /** A piece of the new code that the changelog shows. */
  readonly inChangelog: string;
  /** The code of the warning by which the example fails without the step, if it fails in a worker's job and not as a program. */
  readonly warning?: string;
}

/** The examples of the 0.9 manual that no longer work as they were written. */
export const explainedChanges: readonly ExplainedChange[] = [
  {
    example: 'packages/flotilla/docs/collections.md 2',
    edits: [
      [
        '  values: z.object({ price: z.number().transform((euros) => Math.round(euros * 100)) }),\n  updateSchema: z.object(',
        '  values: z.object(',
      ],
      ['{ price: 12 }', '{ price: 1200 }'],
    ],
    inChangelog: 'values: StoredItem }',
  },
  {
    example: 'packages/flotilla/docs/patches.md 1',
    edits: [['{ increment: { cents: 100 } }', '{ increment: { cents: 100 }, initial: { cents: 0 } }']],
    inChangelog: 'initial: { cents: 0 }',
  },
  {
    example: 'packages/flotilla/docs/how-to/leaderboard.md 1',
    edits: [
      ['{ increment: { calls: 1, cents } }', '{ increment: { calls: 1, cents }, initial: { calls: 0, cents: 0 } }'],
    ],
    inChangelog: 'initial: { cents: 0 }',
  },
  {
    example: 'packages/flotilla/docs/how-to/deduplication.md 1',
    edits: [['{ increment: job.value.cents }', '{ increment: job.value.cents, initial: 0 }']],
    inChangelog: 'initial: 0',
    warning: 'FLOTILLA_JOB_FAILED',
  },
];
