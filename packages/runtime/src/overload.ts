/** What an error adds when its call was refused because the database has more work than it can do. Nothing of the call was applied. */
export interface Overload {
  readonly reason: 'overloaded';
  /** The least time after which the call should be made again, in milliseconds. */
  readonly retryAfterMs: number;
}

/** Whether an error tells of a refusal for overload. */
export function isOverloaded(error: unknown): error is Error & Overload {
  return Error.isError(error) && (error as Partial<Overload>).reason === 'overloaded';
}

/** The message of a repetition's failure, for the error of a write whose outcome is unknown. A refusal's own says that nothing was applied. */
export function textOfRepetitionFailure(error: Error): string {
  return isOverloaded(error) ? 'its repetition was refused, because the database is overloaded' : error.message;
}

/** Makes `error` one of overload. */
export function asOverloaded<Failure extends Error>(error: Failure, retryAfterMs: number): Failure & Overload {
  return Object.assign(error, { reason: 'overloaded', retryAfterMs } as const);
}

/** Lets an error that wraps a refusal for overload say the same. */
export function inheritOverload(error: Error): void {
  if (isOverloaded(error.cause)) asOverloaded(error, error.cause.retryAfterMs);
}
