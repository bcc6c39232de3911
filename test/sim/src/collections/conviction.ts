import type { Operation, Verdict } from '@flotilla/test-harness';

/** Ends a check with the operations that show a violation. */
export class Conviction extends Error {
  readonly witness: readonly Operation[];

  constructor(message: string, ...witness: readonly Operation[]) {
    super(message);
    // A scan's entries would hide the rest.
    const brief = witness.map((one) => (one.op === 'scan' ? { ...one, output: null } : one));
    this.witness = brief.sort((a, b) => a.invokeOrder - b.invokeOrder);
  }
}

/** Runs a check, which throws a {@link Conviction} or returns the number of facts that it has looked at. */
export function verdictBy(checker: string, check: () => number): Verdict {
  try {
    return { checker, outcome: 'valid', steps: check() };
  } catch (error) {
    if (!(error instanceof Conviction)) throw error;
    return { checker, outcome: 'violated', steps: 0, violation: { message: error.message, witness: error.witness } };
  }
}
