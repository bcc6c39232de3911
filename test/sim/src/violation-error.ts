/** Something that a check found wrong. */
export class ViolationError extends Error {
  override readonly name = 'ViolationError';
}

/** What ended a seed, for people: a violation by its message, any other error with its stack. */
export function describeFailure(error: unknown): string {
  return error instanceof ViolationError ? error.message : String((error as Error)?.stack ?? error);
}
